pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)

module(log_format FOLDERS format USES memory env wire base)
module(log FOLDERS . cleaner dir files journal lifecycle load move producers read repair scrub set_aside trim write
  USES log_format metrics topic_settings memory env wire base LINKS PkgConfig::SODIUM)
