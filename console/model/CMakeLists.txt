room(console_model SOURCES model.c derive.c judge.c USES base)

room(console_clock SOURCES clock.c USES base)

room(console_json_text SOURCES json_text.c USES base LINKS PkgConfig::JANSSON)
