# Installs the systemd unit, its system user, an example configuration and the manual pages.
include(GNUInstallDirs)
if(BARNABAS_BROKER)
  # The unit contains the path of barnabasd, which depends on the --prefix given at install time.
  install(CODE "
    set(BINDIR \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}\")
    configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/systemd/barnabasd@.service\"
                   \"${CMAKE_CURRENT_BINARY_DIR}/barnabasd@.service\" @ONLY)")
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/barnabasd@.service DESTINATION lib/systemd/system)
  install(FILES systemd/barnabas.sysusers DESTINATION lib/sysusers.d RENAME barnabas.conf)
  install(FILES broker.ini DESTINATION ${CMAKE_INSTALL_DOCDIR})
endif()

# Each program generates its manual page from the same tables as its --help.
foreach(page barnabas.1 barnabasd.8)
  string(REGEX REPLACE "\\.[18]$" "" program ${page})
  string(REGEX MATCH "[18]$" section ${page})
  if(TARGET ${program})
    add_custom_command(OUTPUT ${page} COMMAND ${program} --help=man > ${page} DEPENDS ${program} VERBATIM)
    add_custom_target(page_of_${program} ALL DEPENDS ${page})
    install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
  endif()
endforeach()

if(TARGET barnabas)
  add_custom_command(OUTPUT barnabas.bash _barnabas DEPENDS barnabas VERBATIM
    COMMAND barnabas completion bash > barnabas.bash COMMAND barnabas completion zsh > _barnabas)
  add_custom_target(shell_completions ALL DEPENDS barnabas.bash _barnabas)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/barnabas.bash DESTINATION share/bash-completion/completions RENAME barnabas)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/_barnabas DESTINATION share/zsh/site-functions)
endif()
