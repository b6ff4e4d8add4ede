# A console-only build uses POSIX calls instead of Linux-specific ones, for portability.
if(BARNABAS_BROKER)
  set(calls syscalls_linux.c)
else()
  set(calls syscalls_posix.c)
endif()
module(net
  SOURCES addr.c ${calls} conn.c connect.c tls_socks_handshake.c listen.c net.c send_queue.c
  USES jvm wire base
  LINKS PkgConfig::LIBUV)

# TLS and SOCKS are a separate module, so that net itself does not depend on OpenSSL.
module(net_layers SOURCES socks.c tls.c tls_certificate.c tls_context.c tls_errors.c tls_keys.c tls_verify.c
  tls_extract.c tls_host.c tls_revocation.c tls_store.c tls_jks.c tls_pem.c tls_pkcs12.c
  USES tls_config secrets base LINKS PkgConfig::OPENSSL)
