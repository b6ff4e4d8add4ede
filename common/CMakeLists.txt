pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET GLOBAL openssl>=3)

foreach(dir base wire acl sasl secrets client net)
  add_subdirectory(${dir})
endforeach()
