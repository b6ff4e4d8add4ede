set(wrapped clock_ms uv_now uv_hrtime uv_metrics_idle_time uv_timer_start uv_timer_stop uv_close uv_run uv_stop
  connection_options_connect net_send net_close)
list(TRANSFORM wrapped PREPEND -Wl,--wrap=)
add_library(console_environment INTERFACE)
target_link_libraries(console_environment INTERFACE PkgConfig::LIBUV ${wrapped})
unit_tests(test_console_verdicts
  SOURCES environment.c responses.c world.c
  USES console_features console_poller console_model console_mock metrics test_rng wire base
  LINKS console_environment)
set_tests_properties(test_console_verdicts PROPERTIES TIMEOUT 600)
