#include "console/core/app/commands.h"
#include "console/core/app/options.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/ui/commands.h"
#include "console/features/overview/commands.h"
#include "console/features/records/commands.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/what_if/commands.h"

void prompt_options_run_action(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text why;
    if (options_parse_prompt(call, &arena, &o, &why) == ERR_NONE) {
        action_dialog_run_command(ui, o.command,
                                  (struct action_arguments){o.words, o.word_count, o.own, o.copy});
    } else {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
    }
}

void prompt_options_what_if(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text why;
    if (call->count == 0) {
        prompt_commands_what_if(ui, NULL, NULL);
    } else if (options_parse_prompt(call, &arena, &o, &why) == ERR_NONE) {
        prompt_commands_what_if(ui, what_if_options_of(&o)->rack, what_if_options_of(&o)->brokers);
    } else {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
    }
}

void prompt_options_events(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text why;
    struct view_target to = VIEW_TARGET(VIEW_EVENTS);
    if (options_parse_prompt(call, &arena, &o, &why) == ERR_NONE &&
        events_select(&o, ui->now_ms, &to, &why)) {
        view_stack_open_target(ui, &to);
    } else {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
    }
}

void prompt_options_consume(struct ui *ui, const struct command_call *call)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition = ANY_PARTITION;
    LOCAL_ARENA(arena);
    struct options o;
    struct query q;
    struct err_text why;
    /* An expression has spaces, so it is the rest of the line. */
    const char *jq = query_find_jq(call->text);
    struct command_call before_jq = *call;
    while (before_jq.count > 0 &&
           call->words[before_jq.count - 1] - call->words[0] >= jq - call->text) {
        before_jq.count--;
    }
    if (options_parse_prompt(&before_jq, &arena, &o, &why) != ERR_NONE) {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
        return;
    }
    if (topic_consume_has_several(&o)) {
        UI_WARN(ui, "a search of several topics works only in a shell");
        return;
    }
    if (!record_commands_resolve_name(ui, o.words[0], topic, &partition)) {
        return;
    }
    struct record_columns columns;
    if (!record_columns_parse(text_or(o.list.columns, ""), &columns, &why)) {
        UI_WARN(ui, "--columns: %s", why.text);
        return;
    }
    query_init(&q, topic, partition);
    err_set(&why, "the partition is given twice");
    if ((record_options_of(&o)->partition == NULL ||
         (partition == ANY_PARTITION &&
          query_set(&q, "partition", record_options_of(&o)->partition, 0, &why))) &&
        topic_consume_add_conditions(o.own, &q, &why) && query_parse(&q, jq, ui->now_ms, &why)) {
        record_commands_open_query(ui, &q);
        if (columns.count > 0) {
            record_commands_show_columns(ui, &columns);
        }
        /* The advice for a stalled group has this option, and must work at the prompt too. */
        if (record_options_of(&o)->limit > 0) {
            UI_INFORM(ui, "--limit applies only in a shell; this list continues past it");
        }
    } else {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
        query_free(&q);
    }
}
