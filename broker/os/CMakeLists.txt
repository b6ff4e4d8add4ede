add_subdirectory(http_store)
add_subdirectory(s3)
add_subdirectory(azure)
module(os USES s3 azure metrics env http_request net_layers net base
  LINKS Headers::CURL PkgConfig::LIBUV Headers::MICROHTTPD PkgConfig::SYSTEMD Threads::Threads)
if(NOT HAVE_MICROHTTPD)
  set_source_files_properties(metrics_endpoint.c metrics_http.c PROPERTIES HEADER_FILE_ONLY ON)
endif()
