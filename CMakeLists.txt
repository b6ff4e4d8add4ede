cmake_minimum_required(VERSION 3.22)
project(barnabas VERSION 0.1.0 LANGUAGES C)

set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(BARNABAS_BROKER "Build barnabasd, the broker" ON)
option(BARNABAS_TESTS "Build the tests (needs the broker, cmocka and librdkafka)" OFF)
option(BARNABAS_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(BARNABAS_WERROR "Treat warnings as errors" OFF)
set(BARNABAS_SANITIZE "" CACHE STRING "Comma-separated sanitizers to pass to -fsanitize=")

include(common/modules.cmake)

find_package(PkgConfig REQUIRED)
find_package(Python3 REQUIRED COMPONENTS Interpreter)

add_subdirectory(common)
if(BARNABAS_BROKER)
  # The RE2 library has only a C++ interface (broker/regex). Programs are still linked as C.
  enable_language(CXX)
  set(CMAKE_CXX_LINKER_PREFERENCE_PROPAGATES OFF)
  add_subdirectory(broker)
endif()
add_subdirectory(console)
if(BARNABAS_TESTS AND BARNABAS_BROKER)
  enable_testing()
  add_subdirectory(tests)
endif()
add_subdirectory(conf)
write_module_table()
