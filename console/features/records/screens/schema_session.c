#include "console/features/records/screens/schema_session.h"

#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/formats/schema_text.h"
#include "console/features/records/screens/record_session.h"
#include "console/features/records/screens/record_view.h"

static void cancel(struct schema_session *session)
{
    uv_timer_stop(&session->timer);
    RELEASE_AND_NULL(record_decoder_free, session->decoder);
}

static void on_timer(uv_timer_t *timer)
{
    schema_session_update(timer->data);
}

void schema_session_start(struct record_session *s, uv_loop_t *loop)
{
    uv_timer_init(loop, &s->schemas.timer);
    s->schemas.timer.data = s;
}

void schema_session_update(struct record_session *s)
{
    struct schema_session *session = &s->schemas;
    struct view *v = ui_view(s->ui);
    struct record_view *r = record_view_of(v);
    bool is_shown = r != NULL && r->schema.is_shown;
    if (!is_shown || !r->schema.is_requested) {
        cancel(session);
    }
    while (is_shown && r->schema.next_part < MESSAGE_PART_COUNT) {
        struct record_schema schema;
        struct err_text error;
        if (session->decoder == NULL) {
            r->schema.is_requested = true;
            session->decoder =
                record_decoder_new(s->host->target->settings, v->scope.topic, s->host->timeout_ms);
        }
        enum err e = record_decoder_describe(session->decoder, r->message, r->schema.next_part,
                                             (int64_t)uv_now(session->timer.loop), &schema, &error);
        if (e == ERR_BUSY) {
            uv_timer_start(&session->timer, on_timer, RECORD_DECODER_POLL_MS, 0);
            return;
        }
        schema_text_append(&schema, r->schema.next_part++, e == ERR_NONE ? NULL : error.text,
                           &r->schema.text);
        view_reload(v);
        screen_tasks_request_redraw(s->host);
    }
    cancel(session);
}

void schema_session_stop(struct record_session *s)
{
    cancel(&s->schemas);
    uv_close((uv_handle_t *)&s->schemas.timer, NULL);
}
