module(client
  SOURCES bootstrap.c cluster.c conn.c connection_pool.c discovery.c handshake.c
  USES wire base)

# Who has a password to show links this too.
module(sasl_client SOURCES sasl_client.c scram.c USES base LINKS PkgConfig::OPENSSL)
