/* What the views of records share: their state, and the choices that outlast a view. */
#pragma once

#include "console/core/app/output/listing.h"
#include "console/core/ui/ui.h"
#include "console/features/records/formats/format.h"
#include "console/features/records/scan/record_list.h"
#include "console/features/records/screens/record_keys.h"

/* The view.state of the list of records, and of the views of one record. */
struct record_view {
    enum record_format format;
    struct record_list *list; /* A reference to the list, which record_session.h fills; or NULL. */
    struct message *message;  /* The one record, which the view owns; or NULL. */
    /* The hash for the key of a draft, or NULL. record_session.h sets it; the view owns it. */
    struct partitioner_choice *partitioner;
    /* schema_session.h appends the text of one part after the other. */
    struct {
        bool is_shown;
        bool is_requested;
        enum message_part next_part;
        struct bytes text;
    } schema;
};

struct record_ui {
    enum record_format format;
    /* The last choice of columns, which applies to every list of that topic. */
    struct record_columns columns;
    char columns_topic[ACTION_TOPIC_BYTES];
    /* A confirmed record that record_session.h should produce and then free, or NULL. */
    struct message *outgoing;
    char outgoing_topic[ACTION_TOPIC_BYTES];
};

struct record_ui *record_view_ui(struct ui *ui);
/* These return NULL for any view that does not have what they name. */
struct record_view *record_view_of(const struct view *v);
struct record_list *record_view_list(const struct view *v);
const struct message *record_view_message(const struct view *v);
bool record_view_is_draft(const struct view *v);
/* Returns the record under the cursor, or the view's one record, or NULL. */
const struct message *record_view_selected(const struct view *v);
/* Returns the topic of that record, since those of one list may be from several. */
const char *record_view_topic(const struct view *v);
/* Shows a warning and returns false if no record may be produced now. */
bool record_view_may_produce(struct ui *ui);
void record_view_restart_scan(struct view *v);

/* The members of view_ops that the views share. A statement of what was read must not be cut. */
#define RECORD_VIEW                                                                                \
    .parts = 1u << MODEL_CLUSTER, .listing = &record_view_listing,                                 \
    .playback_refusal = "recordings do not contain messages",                                      \
    .state_size = sizeof(struct record_view), .destroy = record_view_destroy,                      \
    .head_rows = INT_MAX, .handle_key = record_keys_handle

extern const struct listing record_view_listing;
void record_view_destroy(struct view *v);
