pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)

module(regex SOURCES regex.cc LINKS PkgConfig::RE2)
# This is the only C++ file. It is compiled without the C compiler's warning and sanitizer flags.
set_target_properties(regex PROPERTIES LINK_LIBRARIES PkgConfig::RE2 INCLUDE_DIRECTORIES ${PROJECT_SOURCE_DIR})
