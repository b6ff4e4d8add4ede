/* The KEY=VALUE arguments of the commands that set configs. */
#pragma once

#include "console/base/text_format.h"
#include "console/client/admin/configs.h"

struct action_plan;
struct model;
struct poll_scope;

/* Parses KEY=VALUE arguments, and also KEY if `may_delete` is set, into `arena`. Converts a
 * duration or size with a unit to a plain number. Returns ERR_INVALID and sets `text` if an
 * argument is malformed. */
enum err config_list_parse(struct config_list *list, struct arena *arena, const char *const args[],
                           int count, bool may_delete, struct err_text *text);
/* Converts the value of a duration or size config, which its name identifies, to a plain number.
 * Returns false and sets `text` if it is malformed. */
bool config_list_convert_unit(struct config_change *c, struct arena *arena, struct err_text *text);
/* Returns the value to which the list sets `key`, or NULL. */
const char *config_list_value(const struct config_list *list, const char *key);
/* Appends a warning if the list sets min.insync.replicas so high that a topic with `replicas`
 * replicas cannot tolerate the loss of one. */
void config_list_warn_min_isr(const struct config_list *list, int replicas, char notice[TEXT_MAX]);
/* Adds the data that config_list_check_tiering() needs to `scope`. */
void config_list_poll_scope(const struct config_list *list, struct poll_scope *scope);
/* Returns false, and sets the plan's notice, if the list enables tiering while a live broker lacks
 * tiered storage or has not reported its configs yet. The controller cannot check that, and such a
 * broker cannot read remote records. Brokers whose configs the user may not read are assumed to
 * have it. */
bool config_list_check_tiering(const struct config_list *list, const struct model *m,
                               struct action_plan *plan);
/* Appends the --add-config and --delete-config options of kafka-configs.sh. */
void config_list_add_options(const struct config_list *list, struct bytes *out);
