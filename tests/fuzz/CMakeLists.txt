# fuzz_target(NAME SOURCES ... USES ...) builds a source file that defines LLVMFuzzerTestOneInput and adds a test
# that replays corpus/NAME. With BARNABAS_FUZZ, it links against libFuzzer.
if(BARNABAS_FUZZ)
  target_compile_options(barnabas_flags INTERFACE -fsanitize=fuzzer-no-link)
  target_link_options(barnabas_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()

# libFuzzer records the operands of every comparison, to try them in inputs. That takes over a third of a simulated
# broker's time, and the records of a child process are lost. A target that uses fuzz_untraced does without them.
add_library(fuzz_untraced STATIC ignore_comparison.c)
add_library(fuzz_forked STATIC forked_runs.c)
target_link_libraries(fuzz_forked PUBLIC barnabas_flags base fuzz_untraced)
if(BARNABAS_FUZZ)
  target_compile_definitions(fuzz_forked PRIVATE HAS_LIBFUZZER)
  set_source_files_properties(forked_runs.c persistent_runs.c message_edits.c step_mutator.c
    PROPERTIES COMPILE_OPTIONS "-O2;-fno-sanitize=all")
  target_link_options(fuzz_forked INTERFACE -no-pie) # Relocated pages would make each fork slower.
  target_link_options(fuzz_untraced INTERFACE -Wl,--undefined=ignore_comparison)
  foreach(hook cov_trace_cmp1 cov_trace_cmp2 cov_trace_cmp4 cov_trace_cmp8 cov_trace_const_cmp1 cov_trace_const_cmp2
      cov_trace_const_cmp4 cov_trace_const_cmp8 cov_trace_switch)
    target_link_options(fuzz_untraced INTERFACE -Wl,--wrap=__sanitizer_${hook},--defsym=__wrap___sanitizer_${hook}=ignore_comparison)
  endforeach()
endif()

function(fuzz_target name)
  cmake_parse_arguments(F "" "" "SOURCES;USES" ${ARGN})
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  if(BARNABAS_FUZZ)
    test_program(${name} SOURCES ${F_SOURCES} USES ${F_USES})
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    add_test(NAME ${name} COMMAND ${name} -runs=0 ${corpus})
  else()
    test_program(${name} SOURCES ${F_SOURCES} replay_corpus.c USES ${F_USES} base)
    add_test(NAME ${name} COMMAND ${name} ${corpus})
  endif()
  set_tests_properties(${name} PROPERTIES TIMEOUT 300)
  slow_tests(${name}) # A replay finds little without sanitizers.
endfunction()

fuzz_target(fuzz_request SOURCES fuzz_request.c USES wire_random_message)
fuzz_target(fuzz_stored_rows SOURCES fuzz_stored_rows.c USES old_formats wire base)
fuzz_target(fuzz_acl SOURCES fuzz_acl.c USES acl)
fuzz_target(fuzz_batch SOURCES fuzz_batch.c USES log wire)
fuzz_target(fuzz_mirror_text SOURCES fuzz_mirror_text.c USES wire base)
fuzz_target(fuzz_metadata_record SOURCES fuzz_metadata_record.c USES metadata_inspect metadata wire base)
fuzz_target(fuzz_relay SOURCES fuzz_relay.c ../broker/single_broker_fixture.c USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_block_principal SOURCES fuzz_block_principal.c ../broker/single_broker_fixture.c USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_undelete SOURCES fuzz_undelete.c ../broker/single_broker_fixture.c USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_restore SOURCES fuzz_restore.c ../broker/tiered_fixture.c ../broker/three_broker_fixture.c
            ../broker/single_broker_fixture.c USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_adopt SOURCES fuzz_adopt.c ../broker/node_fixture.c ../broker/three_broker_fixture.c
            ../broker/single_broker_fixture.c USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_sasl SOURCES fuzz_sasl.c USES server)
fuzz_target(fuzz_policies SOURCES fuzz_policies.c ../broker/single_broker_fixture.c USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_self_healing SOURCES fuzz_self_healing.c ../broker/node_fixture.c ../broker/single_broker_fixture.c
            USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_metrics_login SOURCES fuzz_metrics_login.c ../../broker/metrics_login.c USES security PkgConfig::OPENSSL)
fuzz_target(fuzz_metrics_tls SOURCES fuzz_metrics_tls.c ../support/certs.c USES os net_layers PkgConfig::OPENSSL PkgConfig::CMOCKA)
if(HAVE_JOSE)
  fuzz_target(fuzz_jwt SOURCES fuzz_jwt.c USES security Headers::JOSE ${JOSE_LDFLAGS} PkgConfig::JANSSON)
endif()
fuzz_target(fuzz_jks SOURCES fuzz_jks.c USES net_layers PkgConfig::OPENSSL)
fuzz_target(fuzz_http_store SOURCES fuzz_http_store.c USES s3 azure env base)
fuzz_target(fuzz_ini SOURCES fuzz_ini.c USES fuzz_untraced config)
fuzz_target(fuzz_listener_rules SOURCES fuzz_listener_rules.c USES security config)
foreach(part text_files index producer_snapshot journal)
  fuzz_target(fuzz_log_${part} SOURCES fuzz_log_${part}.c USES log wire base)
endforeach()
fuzz_target(fuzz_log_recover SOURCES fuzz_log_recover.c USES log simenv env wire base)
fuzz_target(fuzz_remote_objects SOURCES fuzz_remote_objects.c USES tier_format)
fuzz_target(fuzz_backup_catalog SOURCES fuzz_backup_catalog.c ../unit/tier_format/memory_store.c USES backup_format tier_format)
fuzz_target(fuzz_remote_record SOURCES fuzz_remote_record.c USES tier_metadata)
fuzz_target(fuzz_avro SOURCES fuzz_avro.c USES console_records)
fuzz_target(fuzz_protobuf SOURCES fuzz_protobuf.c USES console_records PkgConfig::JANSSON)
fuzz_target(fuzz_json_schema SOURCES fuzz_json_schema.c USES console_records PkgConfig::JANSSON)
fuzz_target(fuzz_record_decoder SOURCES fuzz_record_decoder.c ../../console/features/records/commands/record_input.c ../../console/features/records/commands/record_output.c
            USES console_records console_term PkgConfig::JANSSON PkgConfig::OPENSSL)
target_link_options(fuzz_record_decoder PRIVATE -Wl,--wrap=schema_registry_new,--wrap=schema_registry_free,--wrap=schema_registry_fetch)
fuzz_target(fuzz_recording SOURCES fuzz_recording.c USES console_features base)
fuzz_target(fuzz_connect SOURCES fuzz_connect.c USES console_features PkgConfig::JANSSON)
fuzz_target(fuzz_security_command SOURCES fuzz_security_command.c USES console_model base)
fuzz_target(fuzz_operator_files SOURCES fuzz_operator_files.c USES console_features base)
fuzz_target(fuzz_client_auth SOURCES fuzz_client_auth.c USES console_config sasl_client base)
fuzz_target(fuzz_regex SOURCES fuzz_regex.c USES regex)
fuzz_target(fuzz_telemetry SOURCES fuzz_telemetry.c USES telemetry)
fuzz_target(fuzz_policy_rule SOURCES fuzz_policy_rule.c USES controller)
fuzz_target(fuzz_registry SOURCES fuzz_registry.c USES console_features PkgConfig::JANSSON)
set(handler_steps handler_steps.c client_requests.c message_edits.c step_mutator.c ../broker/generated_requests.c
    ../broker/populated_broker_fixture.c ../broker/single_broker_fixture.c)
fuzz_target(fuzz_handler_sequences SOURCES fuzz_handler_sequences.c ${handler_steps} USES fuzz_forked server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_handlers SOURCES fuzz_handlers.c other_tenant.c persistent_runs.c ${handler_steps}
            USES fuzz_untraced server simenv PkgConfig::CMOCKA)
fuzz_target(fuzz_login SOURCES fuzz_login.c persistent_runs.c ../broker/single_broker_fixture.c
            USES fuzz_untraced server simenv PkgConfig::CMOCKA)
target_link_options(fuzz_login PRIVATE -Wl,--wrap=request_dispatch)
fuzz_target(fuzz_console_responses SOURCES fuzz_console_responses.c console_commands.c message_edits.c step_mutator.c
            ../console/simulation/environment.c USES fuzz_untraced console_features build_version console_environment test_rng)
target_link_options(fuzz_console_responses PRIVATE -Wl,--wrap=fsync,--wrap=session_open,--wrap=session_close)
