pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
find_library(INIH_LIBRARY inih REQUIRED)

# libbacktrace comes with GCC. Its header is copied, because Clang cannot use the other headers in that directory.
execute_process(COMMAND ${CMAKE_C_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
get_filename_component(gcc_dir "${libgcc}" DIRECTORY)
find_library(BACKTRACE_LIBRARY backtrace HINTS ${gcc_dir} REQUIRED)
find_file(BACKTRACE_HEADER backtrace.h HINTS ${gcc_dir}/include REQUIRED)
configure_file(${BACKTRACE_HEADER} ${PROJECT_BINARY_DIR}/generated/backtrace.h COPYONLY)

module(base LINKS ${BACKTRACE_LIBRARY} PkgConfig::ISAL PkgConfig::SODIUM ${INIH_LIBRARY})
# The release is not a global definition, so that a new version number does not recompile every file.
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS BARNABAS_RELEASE="${PROJECT_VERSION}")
