module(client
  SOURCES bootstrap.c cluster.c conn.c connection_pool.c broker_discovery.c handshake.c
  USES wire base)

# The SASL mechanisms are a separate module, so that the client itself does not depend on OpenSSL or Kerberos.
module(sasl_client SOURCES sasl_client.c scram_client.c gssapi_client.c USES kerberos sasl base LINKS PkgConfig::OPENSSL)
