# These targets need neither the broker nor cmocka, so a console-only build can have them too.
file(GLOB mock_sources CONFIGURE_DEPENDS ../mock/*.c)
add_library(console_mock STATIC ${mock_sources})
target_link_libraries(console_mock PUBLIC console_model net wire PRIVATE PkgConfig::LIBUV PkgConfig::JANSSON)
add_library(console_headless STATIC headless_screen.c)
target_link_libraries(console_headless PUBLIC console_term PRIVATE PkgConfig::NCURSESW)
program(console_driver SOURCES main.c script.c simulated_clock.c ${PROJECT_SOURCE_DIR}/console/main.c
  USES console_features console_headless console_mock build_version LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
set_source_files_properties(${PROJECT_SOURCE_DIR}/console/main.c PROPERTIES
  COMPILE_DEFINITIONS "main=console_main;app_run=driver_app_run" COMPILE_OPTIONS -Wno-missing-prototypes)
set_target_properties(console_driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests/console)
