#include "console/features/records/formats/schema_text.h"

#include "console/features/records/formats/format.h"
#include "console/features/records/formats/record_decoder.h"

static void append_line(const char *prefix, const char *untrusted, struct bytes *out)
{
    bytes_printf(out, "%s", prefix);
    record_format_line(message_text_bytes(untrusted), INT32_MAX, RECORD_FORMAT_TEXT, out);
    bytes_printf(out, "\n");
}

void schema_text_append(const struct record_schema *schema, enum message_part part,
                        const char *problem, struct bytes *out)
{
    bytes_printf(out, "%s%s: ", out->size > 0 ? "\n" : "", message_part_name(part));
    if (schema->format != NULL) {
        bytes_printf(out, "%s, ", schema->format->title);
    }
    if (schema->id > 0) {
        bytes_printf(out, "schema %d", (int)schema->id);
    } else if (schema->guid[0] != '\0') {
        bytes_printf(out, "schema %s", schema->guid);
    } else {
        bytes_printf(out, "%s", schema->format != NULL ? "from local files" : "no schema");
    }
    append_line(schema->message != NULL ? ", message " : "",
                schema->message != NULL ? schema->message : "", out);
    if (problem != NULL) {
        append_line("", problem, out);
    }
    FOR_EACH(rule, schema->rules.entries, schema->rules.number) {
        append_line("rule: ", rule->text, out);
    }
    for (int i = schema->file_count - 1; i >= 0; i--) {
        if (i < schema->file_count - 1) {
            append_line("\nreference: ", schema->files[i].name, out);
        }
        record_format_full(message_text_bytes(schema->files[i].text), INT32_MAX, RECORD_FORMAT_AUTO,
                           out);
        bytes_printf(out, "%s", out->data[out->size - 1] == '\n' ? "" : "\n");
    }
}
