/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/app/options.h"

extern const struct view_ops view_subjects, view_schema;
extern const struct object_kind object_subject;

extern const struct view_ops view_versions, view_schema_diff, view_schema_check; /* Variants. */
/* Asks the view's reader for the details of a visible row of a list. */
void subjects_request_row(struct view *v, const struct row *row);

/* Prints a loaded view of the registry. */
void subjects_print(struct view *v, enum output_format format, FILE *to);
