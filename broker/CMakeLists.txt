add_compile_options(${BARNABAS_LTO_COMPILE_OPTIONS})
# Each module depends only on those listed before it.
foreach(dir env memory config metadata metrics telemetry security log history quorum rpc tier inspect controller replica backup coordinator share api forwarding connections server setup os/dev os)
  add_subdirectory(${dir})
endforeach()
program(barnabasd SOURCES main.c configuration.c metrics_login.c monitoring.c options.c reload.c service.c start_check.c USES os dev setup server inspect rpc quorum security metadata config oauth_client net_layers sasl secrets build_version)
install(TARGETS barnabasd RUNTIME DESTINATION bin COMPONENT barnabasd)
