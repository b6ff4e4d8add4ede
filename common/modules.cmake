# Compiler flags, and the functions that declare modules and programs.
set(BARNABAS_WARNINGS
  -Wall -Wextra -Wshadow -Wconversion -Wsign-conversion -Wcast-align -Wcast-qual
  -Wformat=2 -Wmissing-prototypes -Wstrict-prototypes -Wold-style-definition
  -Wpointer-arith -Wundef -Wwrite-strings -Wvla -Wimplicit-fallthrough
  -Wredundant-decls -Wnull-dereference -Wdouble-promotion
  -Werror=enum-conversion -Werror=enum-compare)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
  list(APPEND BARNABAS_WARNINGS -Wlogical-op -Wduplicated-cond -Wduplicated-branches)
else()
  # In C23, clang's -Wenum-conversion also covers arithmetic on the constants of an enum, such as the sum of two counts.
  list(APPEND BARNABAS_WARNINGS -Wno-enum-enum-conversion -Wno-enum-float-conversion)
endif()

add_library(barnabas_flags INTERFACE)
target_compile_options(barnabas_flags INTERFACE ${BARNABAS_WARNINGS} -fno-strict-aliasing)
target_compile_definitions(barnabas_flags INTERFACE _GNU_SOURCE)
target_include_directories(barnabas_flags INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/generated)
# Plain char is signed on x86-64, where most tests run, but unsigned on arm64 and others.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  target_compile_options(barnabas_flags INTERFACE -fsigned-char)
endif()
if(BARNABAS_WERROR)
  target_compile_options(barnabas_flags INTERFACE -Werror)
endif()
if(BARNABAS_SANITIZE)
  target_compile_options(barnabas_flags INTERFACE -fsanitize=${BARNABAS_SANITIZE} -fno-omit-frame-pointer)
  target_link_options(barnabas_flags INTERFACE -fsanitize=${BARNABAS_SANITIZE})
  if(BARNABAS_SANITIZE MATCHES "undefined")
    target_compile_options(barnabas_flags INTERFACE -fno-sanitize-recover=undefined)
  endif()
endif()
# Every optimized build is hardened, also without the preset. Some compilers define _FORTIFY_SOURCE themselves.
if(CMAKE_BUILD_TYPE MATCHES "Rel" AND NOT BARNABAS_SANITIZE)
  add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -fstack-protector-strong)
  include(CheckCCompilerFlag)
  # -fcf-protection is for x86-64, and -mbranch-protection for arm64.
  foreach(flag -fstack-clash-protection -fcf-protection -mbranch-protection=standard -ftrivial-auto-var-init=zero)
    string(MAKE_C_IDENTIFIER HAVE${flag} is_supported)
    check_c_compiler_flag("-Werror ${flag}" ${is_supported})
    if(${is_supported})
      add_compile_options(${flag})
    endif()
  endforeach()
endif()
# Debian's GCC passes these options by itself, but other builds of it do not. Crash reports and the -dbgsym packages need the
# build id, and a program must not require a library that it never calls.
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
  add_link_options(LINKER:--build-id,--as-needed)
endif()
# Scanners identify a program by this ELF note (https://systemd.io/ELF_PACKAGE_METADATA). Writing it needs binutils 2.39.
include(CheckLinkerFlag)
if(CMAKE_BUILD_TYPE MATCHES "Rel")
  check_linker_flag(C LINKER:--package-metadata={} HAVE_PACKAGE_METADATA)
  if(HAVE_PACKAGE_METADATA)
    target_link_options(barnabas_flags INTERFACE
      "SHELL:-Xlinker '--package-metadata={\"type\":\"generic\",\"name\":\"barnabas\",\"version\":\"${PROJECT_VERSION}\"}'")
  endif()
endif()
# gold links the tests in a third of the time. Release builds keep the default linker.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  check_linker_flag(C -fuse-ld=gold HAVE_GOLD_LINKER)
  if(HAVE_GOLD_LINKER)
    target_link_options(barnabas_flags INTERFACE -fuse-ld=gold)
  endif()
endif()

# ar writes the index itself, so ranlib need not run. Plain ar loads every installed linker plugin, which takes 40 ms for LLVM's.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_AR)
  set(CMAKE_AR ${CMAKE_C_COMPILER_AR})
  set(CMAKE_C_ARCHIVE_FINISH "")
endif()

# Paths are made relative so that all checkouts share their cached objects. In depend mode, a miss does not preprocess twice.
# The sloppiness settings are those that ccache requires for precompiled headers.
find_program(CCACHE_PROGRAM ccache)
if(BARNABAS_CCACHE AND CCACHE_PROGRAM AND NOT CMAKE_C_COMPILER_LAUNCHER)
  # ccache does not recognize GCC behind a script named cc, and would then share no precompiled header, nor what uses it.
  if(BARNABAS_PRECOMPILE AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    set(compiler_type CCACHE_COMPILERTYPE=gcc)
  endif()
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_DEPEND=1 ${compiler_type}
    CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE_PROGRAM})
  add_compile_options(-fdebug-prefix-map=${PROJECT_SOURCE_DIR}=.)
endif()
# An optimized program does not depend on the directory of the checkout, nor on whether ccache is installed: __FILE__ and the
# debug information have the relative paths that ccache would pass to the compiler. GCC applies the last rule that matches.
if(CMAKE_BUILD_TYPE MATCHES "Rel")
  file(RELATIVE_PATH source_from_build ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}/CMakeLists.txt)
  string(REPLACE CMakeLists.txt "" source_from_build ${source_from_build})
  set(path_maps -ffile-prefix-map=${PROJECT_SOURCE_DIR}/=${source_from_build} -ffile-prefix-map=${PROJECT_BINARY_DIR}=.
    -ffile-prefix-map=${PROJECT_BINARY_DIR}/=)
  add_compile_options(${path_maps})
endif()

# Link-time optimization speeds up barnabasd's event loop, which calls many small functions. The objects also keep their ordinary
# code, because optimizing the console and each test program again would take minutes. With -flto, GCC passes the path maps neither
# to the assembler nor to the link step.
if(CMAKE_BUILD_TYPE MATCHES "Rel" AND CMAKE_C_COMPILER_ID STREQUAL "GNU" AND BARNABAS_BROKER AND NOT BARNABAS_SANITIZE)
  set(BARNABAS_LTO_COMPILE_OPTIONS -flto -ffat-lto-objects -Wa,--debug-prefix-map=${PROJECT_BINARY_DIR}=.)
  add_link_options(${path_maps} $<IF:$<STREQUAL:$<TARGET_PROPERTY:NAME>,barnabasd>,-flto=auto,-fno-lto>)
endif()

# clang refuses a precompiled header for a target with other flags.
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU")
  set(BARNABAS_PRECOMPILE OFF)
endif()
if(BARNABAS_PRECOMPILE)
  # For a target with other flags, such as those of ncurses, gcc reads the ordinary header instead.
  set(CMAKE_PCH_WARN_INVALID OFF)
  file(CONFIGURE OUTPUT generated/prelude.c CONTENT "")
  add_library(prelude OBJECT ${PROJECT_BINARY_DIR}/generated/prelude.c)
  target_link_libraries(prelude PRIVATE barnabas_flags)
  target_precompile_headers(prelude PRIVATE <common/base/prelude.h> <common/base/config.h> <common/base/hash.h>
    <common/base/logger.h> <common/wire/wire.h>)
endif()

function(use_precompiled_prelude target)
  if(BARNABAS_PRECOMPILE)
    target_precompile_headers(${target} REUSE_FROM prelude)
  endif()
endfunction()

# optimize_targets(TARGET...)
#
# Compiles the targets with -O1. A target may be absent, because the broker and the tests are optional.
function(optimize_targets)
  foreach(target IN LISTS ARGN)
    if(TARGET ${target})
      target_compile_options(${target} PRIVATE -O1)
    elseif(BARNABAS_BROKER AND BARNABAS_TESTS)
      message(FATAL_ERROR "BARNABAS_OPTIMIZED_TARGETS names ${target}, which is not a target. Correct or remove the name.")
    endif()
  endforeach()
endfunction()

# module(NAME [FOLDERS ...] [SOURCES ...] [USES ...] [LINKS ...])
#
# Declares a static library. Without SOURCES it consists of the C files in FOLDERS, by default the current folder.
# USES names the modules that it depends on, and LINKS the external libraries. tests/lint checks includes and symbols
# against USES.
function(module name)
  cmake_parse_arguments(M "" "" "FOLDERS;SOURCES;USES;LINKS" ${ARGN})
  if(NOT M_FOLDERS)
    set(M_FOLDERS .)
  endif()
  if(NOT M_SOURCES)
    list(TRANSFORM M_FOLDERS APPEND /*.c OUTPUT_VARIABLE patterns)
    file(GLOB M_SOURCES CONFIGURE_DEPENDS ${patterns})
  endif()
  add_library(${name} STATIC ${M_SOURCES})
  target_link_libraries(${name} PUBLIC barnabas_flags ${M_USES} PRIVATE ${M_LINKS})
  use_precompiled_prelude(${name})
  list(GET M_FOLDERS 0 folder)
  get_filename_component(folder ${folder} ABSOLUTE)
  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${folder})
  string(REPLACE ";" " " uses "${M_USES}")
  set_property(GLOBAL APPEND PROPERTY BARNABAS_MODULES "${name}|${folder}|${uses}|$<TARGET_FILE:${name}>")
endfunction()

# program(NAME SOURCES ... USES ... LINKS ...)
#
# Declares an executable that is built with the project's compiler flags.
function(program name)
  cmake_parse_arguments(P "" "" "SOURCES;USES;LINKS" ${ARGN})
  add_executable(${name} ${P_SOURCES})
  target_link_libraries(${name} PRIVATE barnabas_flags ${P_USES} ${P_LINKS})
  use_precompiled_prelude(${name})
endfunction()

# Writes modules.txt, from which tests/lint checks the dependencies between modules. Each line has the form
# name|folder|dependencies|library file.
function(write_module_table)
  get_property(modules GLOBAL PROPERTY BARNABAS_MODULES)
  string(REPLACE ";" "\n" text "${modules}")
  file(GENERATE OUTPUT ${PROJECT_BINARY_DIR}/modules.txt CONTENT "${text}\n")
endfunction()
