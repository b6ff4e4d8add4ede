/* The Protobuf format. A schema's file is .proto text, which protoc compiles, or a base64
 * FileDescriptorProto, as confluent-kafka registers it and format=serialized returns it. The schema
 * id is followed by what selects one of the file's messages: indexes (Confluent), a simple name
 * (Apicurio 3), both, or nothing (KafkaJS). */
#pragma once

#include "common/base/config.h"
#include "console/features/records/formats/schema_format.h"

extern const struct schema_format protobuf_format;

/* Like protobuf_format.compile, for local `files`: those that end in .proto are text, and others
 * are FileDescriptorSets. Imports are found in `directories`, then beside the files. Data for the
 * result must name its message. */
enum err protobuf_format_compile_files(void **state, struct setting_list files,
                                       struct setting_list directories, int64_t now_ms,
                                       struct err_text *error);
