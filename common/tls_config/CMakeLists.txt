module(tls_config USES base)
