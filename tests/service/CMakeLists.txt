# Installs into a temporary prefix and validates the unit file with systemd-analyze.
add_test(NAME service_install COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_install.sh ${PROJECT_BINARY_DIR})
set_tests_properties(service_install PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 120 LABELS slow)

add_test(NAME service_release_scripts COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_release_scripts.sh ${PROJECT_VERSION})
set_tests_properties(service_release_scripts PROPERTIES TIMEOUT 120)
