module(client
  SOURCES bootstrap.c cluster.c conn.c connection_pool.c broker_discovery.c handshake.c
  USES wire base)

# The SASL mechanisms are a separate module, so that the client itself does not depend on OpenSSL.
module(sasl_client SOURCES sasl_client.c scram_client.c USES sasl base LINKS PkgConfig::OPENSSL)
