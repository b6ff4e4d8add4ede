room(console_ui
  SOURCES ui.c change.c command.c frame.c screens.c take.c time.c
  USES console_action console_view console_screen console_model base)

room(console_json SOURCES json.c USES console_action console_view console_json_text console_model base LINKS PkgConfig::JANSSON)
