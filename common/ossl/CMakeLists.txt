# The headers only: the libraries are loaded when they are first needed.
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET GLOBAL openssl>=3)

module(ossl SOURCES ossl.c USES base LINKS ${CMAKE_DL_LIBS})
target_include_directories(ossl PUBLIC ${OPENSSL_INCLUDE_DIRS})
