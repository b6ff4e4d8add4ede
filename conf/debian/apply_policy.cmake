# CPack runs this script on the staged files, to make the changes that only Debian Policy requires.
foreach(package ${CPACK_COMPONENTS_ALL})
  set(root ${CPACK_TEMPORARY_DIRECTORY}/${package})
  set(docs ${root}/usr/share/doc/${package})
  file(COPY ${CMAKE_CURRENT_LIST_DIR}/copyright DESTINATION ${docs} NO_SOURCE_PERMISSIONS)
  execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/changelog.py ${package} ${CPACK_PACKAGE_VERSION} "${CPACK_PACKAGE_CONTACT}"
    OUTPUT_FILE ${docs}/changelog COMMAND_ERROR_IS_FATAL ANY)
  file(GLOB pages ${root}/usr/share/man/*/*)
  execute_process(COMMAND gzip -9n ${pages} ${docs}/changelog COMMAND_ERROR_IS_FATAL ANY)
  file(RENAME ${root}/usr/share/zsh/site-functions ${root}/usr/share/zsh/vendor-completions)
  if(package STREQUAL barnabasd)
    file(COPY ${root}/usr/share/barnabas/broker.ini DESTINATION ${root}/etc/barnabas)
    configure_file(${CMAKE_CURRENT_LIST_DIR}/needrestart.conf ${root}/etc/needrestart/conf.d/barnabasd.conf
      COPYONLY NO_SOURCE_PERMISSIONS)
  endif()
endforeach()
