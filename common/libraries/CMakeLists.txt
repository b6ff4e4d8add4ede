set(sources libraries.c libarchive.c libcurl.c libgssapi.c libjose.c)
set(headers Headers::ARCHIVE Headers::CURL Headers::GSSAPI Headers::JOSE)
if(BARNABAS_BROKER)
  list(APPEND sources libmicrohttpd.c)
  list(APPEND headers Headers::MICROHTTPD)
endif()

module(libraries SOURCES ${sources} USES base LINKS ${headers} PkgConfig::JANSSON PkgConfig::OPENSSL ${CMAKE_DL_LIBS})
