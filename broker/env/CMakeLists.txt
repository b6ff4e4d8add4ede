module(env USES tls_config base)
