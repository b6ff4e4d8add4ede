module(log_format FOLDERS format USES memory env wire base)
module(log FOLDERS . state files set_aside dir journal producers write repair append cleaner read trim load scrub lifecycle move
  USES log_format metrics topic_settings memory env wire base LINKS PkgConfig::SODIUM)
