module(quorum USES log metrics env wire base
  LINKS PkgConfig::JANSSON)
