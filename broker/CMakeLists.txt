# From the bottom up; an arrow goes down only.
foreach(dir env config metadata log quorum controller replica coordinator api server os)
  add_subdirectory(${dir})
endforeach()
program(barnabasd SOURCES main.c options.c USES os server config)
install(TARGETS barnabasd RUNTIME DESTINATION bin)
