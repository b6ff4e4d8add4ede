unit_test(test_os_files SOURCES test_os_files.c threads.c USES os env base)
unit_test(test_os_run SOURCES test_os_run.c threads.c USES os env base)
unit_test(test_os_calls SOURCES test_os_calls.c USES os env base
  LINKS -Wl,--wrap=pthread_cond_signal)
unit_test(test_os_sync SOURCES test_os_sync.c USES os env base LINKS
  -Wl,--wrap=fdatasync,--wrap=fsync,--wrap=syncfs,--wrap=uname,--wrap=pthread_cond_wait)
unit_test(test_os_env SOURCES test_os_env.c USES os env base)
unit_test(test_os_warm SOURCES test_os_warm.c USES os net env base LINKS PkgConfig::LIBUV)
