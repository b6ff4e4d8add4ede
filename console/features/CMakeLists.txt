# feature([FOLDERS ...] [USES ...] [LINKS ...])
#
# Declares the feature in the current folder as the module feature_FOLDER. FOLDERS are its subfolders, and USES the modules that it
# needs besides the core.
function(feature)
  cmake_parse_arguments(F "" "" "FOLDERS;USES;LINKS" ${ARGN})
  cmake_path(GET CMAKE_CURRENT_SOURCE_DIR FILENAME name)
  module(feature_${name} FOLDERS . ${F_FOLDERS} USES console_app ${F_USES} LINKS PkgConfig::LIBUV PkgConfig::JANSSON ${F_LINKS})
endfunction()

file(GLOB features RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */CMakeLists.txt)
list(TRANSFORM features REPLACE /.* "")
foreach(name IN LISTS features)
  add_subdirectory(${name})
endforeach()
list(TRANSFORM features PREPEND feature_)

# A program that uses console_features has all features. Nothing refers to the list, so the linker must be told to keep it.
module(console_feature_list USES ${features})
add_library(console_features INTERFACE)
target_link_libraries(console_features INTERFACE $<LINK_LIBRARY:WHOLE_ARCHIVE,console_feature_list>)
