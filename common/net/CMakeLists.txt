pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET GLOBAL libuv)

# The console alone is built of what other systems have, too.
if(BARNABAS_BROKER)
  set(calls syscalls_linux.c)
else()
  set(calls syscalls_posix.c)
endif()
module(net
  SOURCES addr.c ${calls} conn.c connect.c layers.c listen.c net.c output.c
  USES wire base
  LINKS PkgConfig::LIBUV)

# What clients from afar need; who links it decides who has it.
module(net_layers SOURCES socks.c tls.c tls_keystore.c tls_errors.c USES base LINKS PkgConfig::OPENSSL)
