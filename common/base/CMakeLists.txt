pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
find_library(INIH_LIBRARY inih REQUIRED)

room(base
  SOURCES arena.c buf.c crc32c.c err.c heap.c ini.c man.c mem.c rng.c settings.c settings_parse.c
          settings_table.c trace.c utf8.c uuid.c
  LINKS PkgConfig::ISAL ${INIH_LIBRARY})
