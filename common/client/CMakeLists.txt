module(client
  SOURCES bootstrap.c cluster.c conn.c connection_pool.c broker_discovery.c handshake.c metadata_survey.c node_identity.c
  USES wire base)

# The SASL mechanisms are a separate module, so that the client itself does not depend on OpenSSL or Kerberos.
module(sasl_client SOURCES sasl_client.c scram_client.c gssapi_client.c USES kerberos sasl base LINKS PkgConfig::OPENSSL)

module(http_request SOURCES http_request.c http_truststore.c USES net_layers libraries jvm base LINKS Headers::CURL)

# What the console and the nodes need to obtain an OAuth token.
module(oauth_client SOURCES oauth_login.c jwt_source.c client_tls.c USES http_request sasl_client net_layers secrets
  LINKS Headers::CURL Headers::JOSE PkgConfig::JANSSON PkgConfig::OPENSSL)
