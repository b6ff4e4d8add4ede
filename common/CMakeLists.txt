add_compile_options(${BARNABAS_LTO_COMPILE_OPTIONS})
foreach(dir base libraries jvm aws wire old_formats acl placement sasl kerberos regex providers tls_config secrets client net credentials)
  add_subdirectory(${dir})
endforeach()

set(build_version_source ${PROJECT_BINARY_DIR}/generated/build_version.c)
add_custom_target(build_version_source BYPRODUCTS ${build_version_source} COMMENT "Reading the commit id"
  COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -DRELEASE=${PROJECT_VERSION}
    -DCOMMIT=${BARNABAS_COMMIT} -DOUTPUT=${build_version_source} -P ${CMAKE_CURRENT_SOURCE_DIR}/build_version.cmake)
add_library(build_version OBJECT ${build_version_source})
target_link_libraries(build_version PRIVATE barnabas_flags)
add_dependencies(build_version build_version_source)
