# One folder for each module.
file(GLOB folders RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */CMakeLists.txt)
foreach(file ${folders})
  get_filename_component(dir ${file} DIRECTORY)
  add_subdirectory(${dir})
endforeach()
