# How the build differs on macOS. common/base/platform.h has the differences in the code.
if(BARNABAS_BROKER)
  message(FATAL_ERROR "The broker runs only on Linux. Build the console with `cmake --preset macos`.")
endif()

if(NOT HOMEBREW_PREFIX)
  find_program(BREW brew REQUIRED)
  execute_process(COMMAND ${BREW} --prefix OUTPUT_VARIABLE HOMEBREW_PREFIX OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
endif()
# A keg-only formula exists only in opt/, and must take precedence over the system's older or different library.
file(STRINGS ${PROJECT_SOURCE_DIR}/conf/Brewfile kegs REGEX "^brew ")
list(TRANSFORM kegs REPLACE "^brew \"(.*)\"$" "${HOMEBREW_PREFIX}/opt/\\1")
list(APPEND CMAKE_PREFIX_PATH ${kegs})
list(TRANSFORM kegs APPEND /include)
include_directories(SYSTEM ${kegs})

add_compile_definitions(_DARWIN_C_SOURCE __STDC_WANT_LIB_EXT1__=1 NCURSES_WIDECHAR=1)
add_compile_options("SHELL:-include common/base/platform.h")
file(CONFIGURE OUTPUT generated/endian.h CONTENT "#include \"common/base/platform.h\"\n")
# macOS authenticates pointers only in its arm64e ABI, although the compiler accepts this flag.
set(HAVE_mbranch_protection_standard OFF)
