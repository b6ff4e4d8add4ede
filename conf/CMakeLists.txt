# Installs everything other than the programs. Each install component is named after its program, and becomes one
# Debian package.
add_custom_target(installed_files ALL)

# Declares a file that consists of a program's output.
function(generate_file file program)
  add_custom_command(OUTPUT ${file} COMMAND ${program} ${ARGN} > ${file} DEPENDS ${program} VERBATIM)
  target_sources(installed_files PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${file})
endfunction()

# The generated pages of the manual. A build of the console alone has no metrics.
generate_file(alerts.md barnabas --help=alerts)
generate_file(json-fields.md barnabas --help=json)
set(reference alerts.md json-fields.md)
if(BARNABAS_BROKER)
  generate_file(metrics.md barnabasd --help=metrics)
  list(APPEND reference metrics.md)
endif()
list(TRANSFORM reference PREPEND ${CMAKE_CURRENT_BINARY_DIR}/)

# Installs a program's manual page, the manual, and the shell completions in `completions_dir`. Either package can be installed
# without the other, so each has its own copy of the manual.
function(install_help program man_section completions_dir)
  generate_file(${program}.${man_section} ${program} --help=man)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${program}.${man_section} DESTINATION share/man/man${man_section})
  install(DIRECTORY ../common/docs/ DESTINATION share/doc/${program})
  install(FILES ${reference} DESTINATION share/doc/${program})
  install(FILES ${completions_dir}/${program}.bash DESTINATION share/bash-completion/completions RENAME ${program})
  install(FILES ${completions_dir}/${program}.zsh DESTINATION share/zsh/site-functions RENAME _${program})
endfunction()

# A unit is generated at install time, because it contains the path of its program, which depends on --prefix.
function(install_unit unit template instance)
  install(CODE "
    set(INSTANCE ${instance})
    configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/systemd/${template}\" \"${CMAKE_CURRENT_BINARY_DIR}/${unit}\" @ONLY)")
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${unit} DESTINATION lib/systemd/system)
endfunction()

# Installs a file that names pages in /usr/share/doc. With another --prefix, it then names the pages under that prefix.
function(install_with_links file destination)
  install(CODE "
    file(READ \"${CMAKE_CURRENT_SOURCE_DIR}/${file}\" text)
    string(REPLACE /usr/share/doc/ \"\${CMAKE_INSTALL_PREFIX}/share/doc/\" text \"\${text}\")
    file(WRITE \"${CMAKE_CURRENT_BINARY_DIR}/${file}\" \"\${text}\")")
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${file} DESTINATION ${destination})
endfunction()

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME barnabas)
generate_file(barnabas.bash barnabas completion bash)
generate_file(barnabas.zsh barnabas completion zsh)
install_help(barnabas 1 ${CMAKE_CURRENT_BINARY_DIR})
if(CMAKE_SYSTEM_NAME STREQUAL Linux)
  install_unit(barnabas-mirror@.service barnabas-mirror@.service.in %i)
endif()

if(BARNABAS_BROKER)
  set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME barnabasd)
  install_help(barnabasd 8 completions)
  install_unit(barnabasd.service barnabasd.service.in broker)
  install_unit(barnabasd@.service barnabasd.service.in %i)
  install(PROGRAMS systemd/restart-delay DESTINATION libexec/barnabasd)
  install(FILES systemd/barnabas.sysusers DESTINATION lib/sysusers.d RENAME barnabas.conf)
  install_with_links(broker.ini share/barnabas)
  install_with_links(monitoring/alerts.yml share/barnabas/monitoring)
  install(FILES monitoring/aliases.yml monitoring/dashboard.json DESTINATION share/barnabas/monitoring)
endif()

include(debian/packages.cmake)
