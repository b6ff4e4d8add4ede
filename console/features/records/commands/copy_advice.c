#include "console/base/time_format.h"
#include "console/core/app/output/print_action.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/records/commands.h"
#include "console/features/records/screens/record_view.h"

static void add_position(struct bytes *out, const char *option, struct position p)
{
    if (p.kind == POSITION_TIME) {
        bytes_printf(out, " %s %sZ", option, time_format_utc(p.value, TEXT_BUFFER));
    } else if (p.kind == POSITION_OFFSET || p.value > 0) {
        bytes_printf(out, " %s %" PRId64, option, p.kind == POSITION_OFFSET ? p.value : -p.value);
    } else {
        bytes_printf(out, " %s %s", option, p.kind == POSITION_EARLIEST ? "earliest" : "latest");
    }
}

static void add_conditions(struct bytes *out, const struct query *q)
{
    static const char *const options[] = {[TERM_KEY] = "--key",
                                          [TERM_VALUE] = "--value",
                                          [TERM_HEADER] = "--header",
                                          [TERM_TEXT] = "--text"};
    /* The screen opens at the last records, which is not a range that the operator chose. */
    bool is_default = q->follow && q->from.value == QUERY_TAIL_RECORDS;
    if (q->from.kind != POSITION_EARLIEST && !is_default) {
        add_position(out, "--from", q->from);
    }
    if (q->to.kind != POSITION_BEFORE_END || q->to.value > 0) {
        add_position(out, "--to", q->to);
    }
    if (q->partition != ANY_PARTITION) {
        bytes_printf(out, " --partition %d", (int)q->partition);
    }
    for (int i = 0; i < q->term_count; i++) {
        kafka_command_option(out, options[q->terms[i].kind], q->terms[i].source);
    }
    if (q->jq != NULL) {
        kafka_command_option(out, "--jq", q->jq);
    }
}

void copy_advice_show(struct ui *ui, const struct command_call *call)
{
    struct record_list *list = record_view_list(ui_view(ui));
    if (call->count < 2) {
        UI_WARN(ui, "usage: topic copy TOPIC DESTINATION; add the topic that receives the records");
        return;
    }
    if (list == NULL || list->topic_count > 0 || strcmp(list->query.topic, call->words[0]) != 0) {
        UI_WARN(ui, "press t on the source topic first, or run barnabas topic copy in a shell");
        return;
    }
    LOCAL_BYTES(command);
    bytes_printf(&command, "barnabas%s", print_connection_options(ui->target, &list->query.arena));
    FOR_EACH(set, ui->target->set, ui->target->set_count) {
        if (starts_with(set->name, "protobuf.")) { /* The conditions apply to decoded records. */
            kafka_command_option(&command, TEXT_FORMAT("--%s", set->option), set->value);
        }
    }
    /* The option comes first, so that a part of a wrapped command copies nothing. */
    bytes_printf(&command, " topic copy --dry-run");
    for (int i = 0; i < call->count; i++) {
        kafka_command_option(&command, "", call->words[i]);
    }
    add_conditions(&command, &list->query);
    list->copy_command =
        arena_printf(&list->query.arena, "%.*s", (int)command.size, (const char *)command.data);
    mem_free(ui->copy);
    ui->copy = mem_strdup(list->copy_command);
    UI_INFORM(ui, "copied the command to the clipboard");
}
