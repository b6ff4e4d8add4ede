# The libraries and tools that the programs need, and their oldest supported versions. Those of the libraries are no newer
# than in Ubuntu 22.04 and RHEL 9, and tests/service/oldest_libraries.sh tests them. conf/toolchain.sh installs the tools.
find_package(PkgConfig REQUIRED)
find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)
find_package(Threads REQUIRED)
include(CheckSymbolExists)

set(oldest_GNU 16)
set(oldest_Clang 22)
set(oldest_AppleClang 17)
set(oldest_compiler ${oldest_${CMAKE_C_COMPILER_ID}})
if(CMAKE_C_COMPILER_VERSION VERSION_LESS "${oldest_compiler}")
  message(FATAL_ERROR "${CMAKE_C_COMPILER} has version ${CMAKE_C_COMPILER_VERSION}, but ${oldest_compiler} or newer is needed. "
    "A build directory keeps its first compiler, so delete ${PROJECT_BINARY_DIR}, and see \"Tools\" in common/docs/building.md.")
endif()
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
  check_symbol_exists(closefrom unistd.h HAVE_GLIBC_2_34)
  if(NOT HAVE_GLIBC_2_34)
    message(FATAL_ERROR "The C library lacks closefrom(). Build on a system with glibc 2.34 or newer.")
  endif()
endif()

# linked_library(NAME MODULE)
#
# Declares the target PkgConfig::NAME.
function(linked_library name module)
  pkg_check_modules(${name} REQUIRED IMPORTED_TARGET GLOBAL ${module})
endfunction()

# feature(NAME IS_FOUND DESCRIPTION REMEDY)
#
# Sets HAVE_NAME to 0 or 1, also in dependencies.h, and adds a line to the list that print_features() prints.
function(feature name is_found description remedy)
  string(TOLOWER ${name} lower_name)
  set(is_on 0)
  if(lower_name IN_LIST BARNABAS_WITHOUT)
    set(line "off  ${description} (BARNABAS_WITHOUT names ${lower_name})")
  elseif(NOT is_found)
    set(line "off  ${description} (${remedy})")
  else()
    set(line "on   ${description}")
    set(is_on 1)
  endif()
  set(HAVE_${name} ${is_on} CACHE INTERNAL "")
  set_property(GLOBAL APPEND_STRING PROPERTY BARNABAS_FEATURES "\n     ${line}")
  set_property(GLOBAL APPEND_STRING PROPERTY BARNABAS_DEFINITIONS "#define HAVE_${name} ${is_on}\n")
endfunction()

function(print_features)
  get_property(features GLOBAL PROPERTY BARNABAS_FEATURES)
  message(STATUS "Features:${features}")
endfunction()

# loaded_library(NAME SONAME MODULES ... DEBIAN PACKAGE RPM PACKAGE [BREW FORMULA] PROGRAMS ... FEATURE TEXT)
#
# Declares a library that common/libraries loads on first need, and the target Headers::NAME, which links nothing.
function(loaded_library name file)
  cmake_parse_arguments(L "" "DEBIAN;RPM;BREW;FEATURE" "MODULES;PROGRAMS" ${ARGN})
  string(TOLOWER ${name} lower_name)
  string(REGEX REPLACE "\\.so.*" "" stem ${file})
  if(lower_name IN_LIST omissible_libraries)
    pkg_check_modules(${name} ${L_MODULES})
  else()
    pkg_check_modules(${name} REQUIRED ${L_MODULES})
  endif()
  feature(${name} "${${name}_FOUND}" "${L_FEATURE}" "install ${stem}-dev or ${stem}-devel")
  add_library(Headers::${name} INTERFACE IMPORTED GLOBAL)
  target_include_directories(Headers::${name} INTERFACE ${${name}_INCLUDE_DIRS})
  if(NOT HAVE_${name})
    set(file "")
    set(L_DEBIAN ${stem}-dev)
    set(L_RPM ${stem}-devel)
    set(L_PROGRAMS "")
  elseif(APPLE)
    # The loader does not search Homebrew's folders. pkg-config would name one that the next upgrade removes.
    set(file ${HOMEBREW_PREFIX}/opt/${L_BREW}/lib/${stem}.dylib)
  endif()
  set(packages "${L_DEBIAN} (Debian, Ubuntu) or ${L_RPM} (RHEL, Fedora)")
  if(APPLE)
    set(packages "${L_BREW} (Homebrew)")
  endif()
  foreach(program IN LISTS L_PROGRAMS)
    set_property(GLOBAL APPEND_STRING PROPERTY BARNABAS_SONAMES_${program} "${file}\n")
    set_property(GLOBAL APPEND PROPERTY BARNABAS_DEBIAN_PACKAGES_${program} ${L_DEBIAN})
  endforeach()
  set_property(GLOBAL APPEND_STRING PROPERTY BARNABAS_DEFINITIONS
    "#define ${name}_FILE_AND_PACKAGES \"${file}\", \"${packages}\"\n")
endfunction()

set(omissible_libraries backtrace jose microhttpd)
foreach(name IN LISTS BARNABAS_WITHOUT)
  if(NOT name IN_LIST omissible_libraries)
    message(FATAL_ERROR "BARNABAS_WITHOUT names ${name}. Only these libraries can be left out: ${omissible_libraries}")
  endif()
endforeach()

linked_library(EXPAT expat>=2.2.10)
linked_library(ISAL libisal>=2.30)
linked_library(JANSSON jansson>=2.13)
linked_library(LIBUV libuv>=1.42)
linked_library(LZ4 liblz4>=1.9.3)
linked_library(NCURSESW ncursesw>=6.2)
linked_library(OPENSSL openssl>=3)
linked_library(PCRE2 libpcre2-8>=10.36)
linked_library(PROTOBUF_C libprotobuf-c>=1.3.3)
linked_library(SODIUM libsodium>=1.0.18)
linked_library(YAML yaml-0.1>=0.2.2)
linked_library(ZLIB zlib>=1.2.11)
linked_library(ZSTD libzstd>=1.4.8)
# Some systems have no pkg-config files for these.
find_library(INIH_LIBRARY inih REQUIRED)
find_library(JQ_LIBRARY jq REQUIRED)
find_library(SNAPPY_LIBRARY snappy REQUIRED)
find_path(UTHASH_INCLUDE_DIR uthash.h REQUIRED)
find_program(PROTOC protoc REQUIRED)
pkg_check_modules(SNAPPY QUIET snappy)
if(SNAPPY_FOUND AND SNAPPY_VERSION VERSION_LESS 1.1.8)
  message(FATAL_ERROR "snappy ${SNAPPY_VERSION} is too old. Install snappy 1.1.8 or newer.")
endif()

loaded_library(CURL libcurl.so.4 MODULES libcurl>=7.76 DEBIAN libcurl4 RPM libcurl BREW curl PROGRAMS barnabasd barnabas
  FEATURE "S3, Azure, AWS IAM, schema registries and Kafka Connect")
loaded_library(GSSAPI libgssapi_krb5.so.2 MODULES krb5-gssapi>=1.18 krb5 DEBIAN libgssapi-krb5-2 RPM krb5-libs BREW krb5
  PROGRAMS barnabasd barnabas FEATURE "Kerberos (GSSAPI)")
loaded_library(JOSE libjose.so.0 MODULES jose>=11 DEBIAN libjose0 RPM libjose BREW jose PROGRAMS barnabasd barnabas
  FEATURE "OAuth (OAUTHBEARER)")
loaded_library(ARCHIVE libarchive.so.13 MODULES libarchive>=3.4 DEBIAN libarchive13 RPM libarchive BREW libarchive PROGRAMS barnabas
  FEATURE "barnabas cluster bundle")

if(BARNABAS_BROKER)
  linked_library(SYSTEMD libsystemd>=247)
  linked_library(XXHASH libxxhash>=0.8)
  find_program(PROTOC_C protoc-c REQUIRED)
  loaded_library(MICROHTTPD libmicrohttpd.so.12 MODULES libmicrohttpd>=0.9.72 DEBIAN libmicrohttpd12 RPM libmicrohttpd
    PROGRAMS barnabasd FEATURE "The metrics and health endpoint (metrics.listener)")
endif()

# libbacktrace comes with the GCC of Debian and Ubuntu, which need not be the compiler in use. Its header is copied, because
# another compiler cannot use the other headers in that directory.
file(GLOB gcc_dirs /usr/lib/gcc/${CMAKE_SYSTEM_PROCESSOR}-linux-gnu/* /usr/lib/gcc-cross/${CMAKE_SYSTEM_PROCESSOR}-linux-gnu/*)
find_library(BACKTRACE_LIBRARY backtrace HINTS ${gcc_dirs})
find_file(BACKTRACE_HEADER backtrace.h HINTS ${gcc_dirs} PATH_SUFFIXES include)
if(BACKTRACE_LIBRARY AND BACKTRACE_HEADER)
  set(BACKTRACE_FOUND ON)
  configure_file(${BACKTRACE_HEADER} ${PROJECT_BINARY_DIR}/generated/backtrace.h COPYONLY)
endif()
feature(BACKTRACE "${BACKTRACE_FOUND}" "Function names in crash reports" "install libbacktrace")

get_property(definitions GLOBAL PROPERTY BARNABAS_DEFINITIONS)
file(CONFIGURE OUTPUT generated/dependencies.h CONTENT "#pragma once\n${definitions}")
# The packages need these lists, because ldd does not show the libraries.
foreach(program barnabasd barnabas)
  get_property(sonames GLOBAL PROPERTY BARNABAS_SONAMES_${program})
  file(CONFIGURE OUTPUT optional-libraries-${program}.txt CONTENT "${sonames}")
endforeach()
