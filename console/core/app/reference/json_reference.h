/* The reference of the JSON output, which `barnabas --help=json` prints and the build installs as
 * json-fields.md. Each feature lists its sections in its `json_sections`. */
#pragma once

#include "console/core/views/view.h"

struct json_section {
    const char *heading; /* Usually the command. */
    const char *text;    /* Markdown. Its links are relative to common/docs. */

    /* At most one of these is set. A table of its fields follows the text. */
    const struct view_ops *view;
    const struct view_section *section;
    const struct field_table *fields;
};

/* Returns NULL if the section has only its text. */
const struct field_table *json_reference_fields_of(const struct json_section *section);
void json_reference_append(struct bytes *to);
