pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET GLOBAL libuv)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET GLOBAL libsystemd)
# From 7.87, libcurl can initialise itself on a worker thread, and abandon a name lookup.
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET GLOBAL libcurl>=7.87)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
find_package(Threads REQUIRED)

add_subdirectory(s3)
module(os USES s3 metrics env http_request net_layers net base
  LINKS PkgConfig::CURL PkgConfig::LIBUV PkgConfig::MICROHTTPD PkgConfig::SYSTEMD Threads::Threads)
