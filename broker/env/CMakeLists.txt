module(env USES aws tls_config base)
