module(quorum FOLDERS . handlers outbound storage roles leader io format state
  USES log metrics env wire base LINKS PkgConfig::JANSSON)
