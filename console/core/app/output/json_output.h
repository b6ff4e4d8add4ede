/* JSON output for snapshots, health checks and actions. `barnabas --help=json` documents the
 * format. */
#pragma once

#include "console/core/engine/action.h"
#include "console/core/text/gaps.h"
#include "console/core/views/view.h"

struct json_t;

/* Builds the JSON document of a view, restricted to the target's topic, group or broker. The caller
 * releases it with json_decref. */
struct json_t *json_document(const struct model *m, const struct view_target *target);
/* Likewise, for an open view, whatever its filter. */
struct json_t *json_of_whole_view(const struct view *v);
/* Likewise, for the array of a view's rows. Unlike a screen, it is not narrowed to a health
 * condition, and usually not to a broker. */
struct json_t *json_of_rows(const struct model *m, struct view_target to);
/* Likewise, for one struct of a snapshot. */
struct json_t *json_of_struct(const struct field_table *t, const struct model *m,
                              const void *parent, const void *item);
/* Returns an object with the table's columns for `row`, or with nulls if that is NULL. */
struct json_t *json_of_columns(const struct table *t, const struct row *row);
/* Adds `incomplete` and `not_checked` to an object, if they apply. */
void json_add_gaps(struct json_t *object, const struct gaps *gaps);
/* Each of these prints one JSON document followed by a newline. */
void json_print(const struct model *m, const struct view_target *target, const struct gaps *gaps,
                FILE *to);
/* Also releases `document`, whose rows have `fields` unless that is NULL. */
void json_print_listing(struct json_t *document, const struct field_table *fields,
                        const struct gaps *gaps, FILE *to);
/* Prints why the named object cannot be described. It may exist unless `is_certain` is set. */
void json_print_missing(bool is_certain, const char *message, FILE *to);
/* Prints the result of cluster check. */
void json_print_check(const struct model *m, enum model_health health, const char *summary,
                      FILE *to);

/* Prints an admin command's planned changes and result as JSON. `status` is the exit status (0 to
 * 3). `ending` is the message to print if the action did not run to an outcome, as in a dry run. */
void json_print_action(const struct action *a, int status, const char *ending, FILE *to);
