/* Implements `set-aside consume`. */
#include "console/core/app/output/poll_once.h"
#include "console/features/records/records.h"
#include "console/features/set_aside/screens.h"
#include "console/features/set_aside/set_aside_filter.h"

int consume_item_run(const struct options *o)
{
    LOCAL_ARENA(arena);
    struct set_aside_filter filter;
    struct err_text error = {"expected the id of one item; see `barnabas set-aside list`"};
    if (!set_aside_filter_parse(&filter, o->words, o->word_count, &arena, &error) ||
        filter.id_count != 1) {
        PRINT_ERROR("%s", TEXT_SAFE(error.text));
        return 2;
    }
    struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_SET_ASIDE};
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    if (poll_snapshot_once(o, &scope, NULL, &m, why) != 0) {
        return 2;
    }
    const struct set_aside_entry *item =
        m != NULL ? set_aside_filter_find(&filter, m, filter.ids[0], &error) : NULL;
    if (item == NULL) {
        PRINT_ERROR("%s", TEXT_SAFE(m != NULL ? error.text : why));
    }
    int status = item != NULL ? set_aside_consume(o, item) : 3;
    model_unref(m);
    return status;
}
