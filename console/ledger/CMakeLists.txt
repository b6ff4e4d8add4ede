room(console_ledger
  SOURCES ledger.c files.c
  USES console_clock console_action console_json_text console_model wire base
  LINKS PkgConfig::JANSSON)
