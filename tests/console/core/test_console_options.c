/* Tests command-line parsing and the layout of --help. */
#include <stdlib.h>
#include <string.h>

#include "common/secrets/read_file.h"
#include "console/base/units.h"
#include "console/core/app/command_table.h"
#include "console/core/app/commands.h"
#include "console/core/app/options.h"
#include "console/core/app/output/print_action.h"
#include "console/core/engine/action.h"
#include "tests/support/test_main.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

static struct arena arena;
static struct options options;
static struct err_text error;

/* Splits at spaces, except within single quotes. */
static enum err parse(const char *arguments)
{
    static char line[256]; /* The parsed options point into this buffer. */
    char *argv[16] = {NULL};
    char *rest = NULL;
    int argc = 0;
    snprintf(line, sizeof line, "barnabas %s", arguments);
    for (char *w = strtok_r(line, " ", &rest); w != NULL;
         w = strtok_r(NULL, *rest == '\'' ? "'" : " ", &rest)) {
        argv[argc++] = w;
    }
    arena_free(&arena);
    return options_parse(argc, argv, &arena, &options, &error);
}

static void test_negative_numbers_are_operands(void **state)
{
    (void)state;
    assert_int_equal(parse("group reset -bhost:1 readers -20 --dry-run orders --timeout=2"),
                     ERR_NONE);
    assert_string_equal(options.target.bootstrap, "host:1");
    assert_string_equal(options.words[1], "-20");
    assert_string_equal(options.words[2], "orders");
    assert_true(options.dry_run);
    assert_int_equal(options.timeout_ms, 2000);
    assert_int_equal(parse("topic tail orders:0 -5 -c prod"), ERR_NONE);
    assert_string_equal(options.words[1], "-5");
    assert_string_equal(options.target.context, "prod");
}

static void test_advice_repeats_only_general_options(UNUSED void **state)
{
    assert_int_equal(parse("topic consume orders -b host:1 --proto-file a.proto --socks5 proxy:2 "
                           "--schema-registry http://registry"),
                     ERR_NONE);
    assert_string_equal(print_connection_options(&options.target, &arena),
                        " -b host:1 --socks5 proxy:2 --schema-registry http://registry");
}

static void test_errors_name_the_option(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"--nonsense", "unknown option --nonsense; see --help"},
        {"group reset g --from-file f",
         "unknown option --from-file; pass the file as @FILE, and see --help"},
        {"partition reassign plan.json",
         "usage: partition reassign TOPIC[-PARTITION] BROKERS|cancel, or @FILE"},
        {"-x", "unknown option -x; see --help"},
        {"-", "unknown option -; see --help"},
        {"cluster check --wait=yes", "--wait takes no value"},
        {"topic list --formt json", "unknown option --formt; did you mean --format?"},
        {"broker drain 1 --partitions 3",
         "--partitions does not apply to broker drain; see barnabas broker drain --help"},
        {"topic list --dry-run",
         "--dry-run does not apply to topic list; see barnabas topic list --help"},
        {"topic delete t --replay last",
         "--replay does not apply to topic delete; see barnabas topic delete --help"},
        {"--format json", "--format needs a command; see --help"},
        {"topic list --format raw", "--format raw does not apply to topic list; use table or json"},
        {"group reset g 0 --format csv", "group reset: --format csv requires --dry-run"},
        {"topic create t 1 --partitions 3",
         "topic create: the number of partitions is given twice"},
        {"-c", "--context needs a value: NAME"},
        {"--timeout -1", "--timeout -1: expected a number of seconds from 0.1 to 3600"},
        {"topic describe", "usage: topic describe TOPIC"},
        {"topic list a b", "usage: topic list [PATTERN]"},
        {"broker check one", "one: expected a broker id"},
        {"help nonsense", "unknown command nonsense; see --help"},
        {"group lst", "unknown command group lst; did you mean \"group list\"?"},
        {"topc descibe t", "unknown command topc; did you mean \"topic describe\"?"},
        {"list topics", "unknown command list; did you mean \"topic list\"?"},
        {"reset-offset g 0", "unknown command reset-offset; did you mean \"group reset\"?"},
        {"reassign t-0 1", "unknown command reassign; did you mean \"partition reassign\"?"},
        {"balance leaders", "unknown command balance; did you mean \"cluster balance-leaders\"?"},
        {"--check", "unknown option --check; did you mean the command \"cluster check\"?"},
        {"--timeout-seconds 1", "unknown option --timeout-seconds; did you mean --timeout?"},
        {"partiton", "unknown command partiton; did you mean \"partition list\"?"},
        {"quota", "quota needs a verb; choose list, alter, delete"},
        {"partition list-damage",
         "unknown command partition list-damage; did you mean \"partition list --damage\"?"},
        {"token expire x", "unknown command token expire; did you mean \"token delete\"?"},
        {"export x",
         "unknown command export; did you mean \"cluster export\" or \"token export\"?"},
        {"quota raise", "unknown command quota raise; choose list, alter, delete"},
        {"kafka:9092", "unknown command kafka:9092; to connect to a broker, use -b kafka:9092"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(parse(cases[i][0]), ERR_INVALID);
        assert_string_equal(error.text, cases[i][1]);
    }
}

static void test_a_repeated_option_does_not_lose_a_value(void **state)
{
    (void)state;
    assert_int_equal(parse("cluster what-if --broker 1 --broker 2"), ERR_INVALID);
    assert_string_equal(error.text,
                        "--broker is given twice; use it once, as --broker BROKER[,...]");
    assert_int_equal(parse("cluster restart --rack a --rack b"), ERR_INVALID);
    assert_int_equal(parse("-b x:1 cluster what-if --rack a --broker 2 -b y:1"), ERR_NONE);
}

static void test_a_mistaken_check_is_still_a_check(void **state)
{
    (void)state;
    static const char *const lines[] = {"--nonsense cluster check", "broker check",

                                        "cluster check --migration --timeout x"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        assert_int_equal(parse(lines[i]), ERR_INVALID);
        assert_true(options_is_check(&options));
    }
}

/* Returns the number of lines of the help that `words` selects, after checking their width. */
static int count_help_lines(const char *words)
{
    char *help = NULL;
    char arguments[200];
    size_t size = 0;
    int count = 0;
    FILE *stream = open_memstream(&help, &size);
    snprintf(arguments, sizeof arguments, "%s --help", words);
    assert_int_equal(parse(arguments), ERR_NONE);
    help_print(&options, stream);
    fclose(stream);
    for (const char *line = help; *line != '\0'; line = strchr(line, '\n') + 1) {
        assert_in_range(strcspn(line, "\n"), 0, 80);
        count++;
    }
    free(help);
    return count;
}

static void test_help_fits_the_screen(void **state)
{
    (void)state;
    assert_in_range(count_help_lines(""), 1, 23);
    count_help_lines("options");
    for (const struct command_noun *n = command_table()->nouns; n->name != NULL; n++) {
        count_help_lines(n->name);
    }
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        if (command_is_available(c, COMMAND_IN_SHELL)) {
            count_help_lines(c->name);
        }
    }
}

static void test_every_row_is_well_formed(void **state)
{
    (void)state;
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        char line[200];
        assert_ptr_equal(command_named(command_table(), c->name), c);
        snprintf(line, sizeof line, "%.*s", (int)strcspn(c->name, " "), c->name);
        assert_int_equal(command_noun_named(command_table(), line) != NULL,
                         strchr(c->name, ' ') != NULL && strchr(c->name, ' ')[1] != '-');
        if (c->example != NULL) {
            int size = c->option_has_value ? (int)(command_form_option(c) - c->name) - 1 : 100;
            snprintf(line, sizeof line, "%.*s %s", size, c->name, c->example);
            assert_int_equal(parse(line), ERR_NONE);
            assert_true(options.help || options.command == c);
        }
        int listed = c->options != NULL;
        for (const char *s = c->options; s != NULL && *s != '\0'; s++) {
            listed += *s == ' ';
        }
        PARAMETERS_EACH(row, command_table()->options) {
            bool is_named = command_list_contains(c->options, row->name);
            listed -= is_named;
            /* Otherwise the value would be stored in another command's struct. */
            assert_true(!is_named || row->member.struct_size == 0 ||
                        parameter_find(c->shared_parameters, row->name) != NULL);
        }
        assert_int_equal(listed, 0);
    }
}

/* The help and the parser know an option by the first row with its name. */
static void test_an_option_has_one_meaning(UNUSED void **state)
{
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        const struct parameter *tables[] = {command_table_parameters(c), c->shared_parameters};
        FOR_EACH(table, tables, ARRAY_LENGTH(tables)) {
            PARAMETERS_EACH(row, *table) {
                const struct parameter *known = parameter_find(command_table()->options, row->name);
                assert_true(row->member.type != PARAMETER_PARSED || row->parse != NULL);
                assert_true(row->member.struct_size == 0 ||
                            row->member.struct_size == parameter_struct_size(*table));
                if (str_equal(row->name, PARAMETER_ARGUMENT)) {
                    continue;
                }
                assert_string_equal(known->help, row->help);
                assert_string_equal(text_or(known->value, ""), text_or(row->value, ""));
                assert_int_equal(known->letter, row->letter);
                assert_true(row->member.type == PARAMETER_PARSED ||
                            (row->value == NULL) == (row->member.type == PARAMETER_FLAG));
                assert_int_equal(row->max_count > 0, row->member.type == PARAMETER_LIST);
            }
        }
    }
}

/* At the prompt, the typed line and the parsed options are gone long before the action ends. */
static void test_an_action_owns_its_parameters(UNUSED void **state)
{
    struct values {
        const char *name;
        struct word_list settings;
        bool is_forced;
    } given = {}, data = {};
    static const struct parameter rows[] = {
        {PARAMETER_ARGUMENT, STORED_IN(struct values, name)},
        {PARAMETER_ARGUMENT, STORED_IN(struct values, settings)},
        {"name", .value = "NAME", STORED_IN(struct values, name)},
        {"set", .value = "KEY", STORED_IN(struct values, settings), .max_count = 1},
        {"force", STORED_IN(struct values, is_forced)},
        {.name = NULL}};
    LOCAL_ARENA(parser);
    LOCAL_ARENA(action);
    assert_int_equal(parameter_store_option(&rows[3], "c", &given, &parser, &error), ERR_NONE);
    assert_int_equal(parameter_store_option(&rows[3], "d", &given, &parser, &error), ERR_INVALID);
    assert_string_equal(error.text, "--set d: expected fewer --set options");
    assert_int_equal(parameter_store_option(&rows[4], "", &given, &parser, &error), ERR_NONE);

    const char *const *words = (const char *const[]){"orders", "a", "b"};
    int count = 3;
    assert_int_equal(parameter_store_arguments(rows, &words, &count, &data, &action, &error),
                     ERR_NONE);
    parameter_copy_options(rows, &given, &data, &action);
    assert_int_equal(count, 0);
    assert_string_equal(data.name, "orders");
    assert_true(data.is_forced);
    assert_int_equal(data.settings.count, 3);
    assert_string_equal(data.settings.items[2], "c");
    assert_ptr_not_equal(data.settings.items[2], given.settings.items[0]);
}

static void test_each_verb_is_defined_once(UNUSED void **state)
{
    LOCAL_BYTES(guide);
    assert_int_equal(file_read_into(NULL, SOURCE_DIR "/.github/EXTENDING.md", &guide, NULL),
                     ERR_NONE);
    bytes_append(&guide, "", 1);
    char *verbs = strstr((char *)guide.data, "| Verbs | Meanings |");
    char *end = verbs != NULL ? strstr(verbs, "\n\n") : NULL;
    ASSERT(end != NULL);
    *end = '\0';
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        const char *verb = strchr(c->name, ' ');
        if (verb == NULL || command_form_option(c) != NULL) {
            continue;
        }
        verb++;
        char *word = TEXT_FORMAT("`%s`", verb);
        if (strstr(verbs, word) == NULL) {
            text_format(word, "`%.*s`", (int)strcspn(verb, "-"), verb);
        }
        const char *found = strstr(verbs, word);
        if (found == NULL || strstr(found + 1, word) != NULL) {
            fail_msg(".github/EXTENDING.md must define the verb of %s once", c->name);
        }
    }
}

static void test_a_form_follows_its_command(UNUSED void **state)
{
    const struct command *base = NULL;
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        const char *option = command_form_option(c);
        base = option == NULL ? c : base;
        if (option != NULL) {
            assert_string_equal(c->name, TEXT_FORMAT("%s %s", base->name, option));
            assert_ptr_equal(command_find_form(base, option), c);
        }
    }
}

static void test_an_option_selects_a_form(UNUSED void **state)
{
    static const char *const same[] = {
        "topic alter orders --partitions 12", "topic alter --partitions 12 orders",
        "topic alter --partitions=12 orders", "--partitions 12 topic alter orders",
        "topic alter orders -p 12",           "topic alter --partitions -- orders 12"};
    FOR_EACH(line, same, ARRAY_LENGTH(same)) {
        assert_int_equal(parse(*line), ERR_NONE);
        assert_string_equal(options.command->name, "topic alter --partitions");
        assert_string_equal(TEXT_FORMAT("%s %s", options.words[0], options.words[1]), "orders 12");
    }
    assert_int_equal(parse("group describe -- --members"), ERR_NONE);
    assert_string_equal(options.command->name, "group describe");
    assert_string_equal(options.words[0], "--members");

    static const char *const refused[][2] = {
        {"topic alter t --partitions", "usage: topic alter TOPIC --partitions TOTAL"},
        {"topic alter t --partitions 3 retention.ms=1d", "usage: topic alter TOPIC --partitions"},
        {"topic alter t -p 3 -r 2", "--partitions and --replication-factor cannot be combined"},
        {"topic alter t -p 3 -p 4", "--partitions is given twice"},
        {"topic alter t -p 3 --force", "--force does not apply to topic alter --partitions"},
        {"group describe g --members --tasks", "--members and --tasks cannot be combined"},
        {"topic describe t --members", "did you mean the command \"group describe --members\"?"},
        {"cluster describe --from 1h", "--from does not apply to cluster describe"},
        {"topic list --kafka-command", "--kafka-command does not apply to topic list"}};
    for (size_t i = 0; i < ARRAY_LENGTH(refused); i++) {
        assert_int_equal(parse(refused[i][0]), ERR_INVALID);
        if (strstr(error.text, refused[i][1]) == NULL) {
            fail_msg("%s: %s", refused[i][0], error.text);
        }
    }
}

static void test_off_is_the_same_as_the_opposite_verb(UNUSED void **state)
{
    static const char *const pairs[][2] = {{"healing pause --off", "healing resume"},
                                           {"broker cordon --off 2 /a", "broker uncordon 2 /a"},
                                           {"group mute --off g", "group unmute g"},
                                           {"user block --off ann", "user unblock ann"}};
    for (size_t i = 0; i < ARRAY_LENGTH(pairs); i++) {
        assert_int_equal(parse(pairs[i][0]), ERR_NONE);
        const struct command *off = options.command;
        assert_int_equal(parse(pairs[i][1]), ERR_NONE);
        const struct command *verb = options.command;
        assert_null(command_form_option(verb));
        assert_true(off->action == verb->action && off->run == verb->run &&
                    off->prompt == verb->prompt);
        assert_string_equal(off->synopsis, verb->synopsis);
    }
}

static void test_a_partition_is_one_argument(UNUSED void **state)
{
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        assert_false(command_list_contains(c->synopsis, "PARTITION"));
        assert_false(command_list_contains(c->synopsis, "[PARTITION]"));
        if (c->action == NULL || !starts_with(c->synopsis + (c->synopsis[0] == '['), "TOPIC") ||
            strstr(c->synopsis, "-PARTITION") == NULL) {
            continue;
        }
        const char *const words[] = {"my-log-7", "1", "/disk"};
        struct action_spec spec;
        int count = 1;
        while (!command_check_count(c, count, NULL)) {
            count++;
        }
        assert_int_equal(action_parse(&spec, c->action, words, count, 0, NULL, &error), ERR_NONE);
        /* Where a topic is allowed too, the cluster's topics decide later. */
        bool is_split =
            starts_with(c->synopsis, "TOPIC-PARTITION") || str_equal(c->name, "partition reassign");
        assert_string_equal(spec.topic, is_split ? "my-log" : words[0]);
        assert_int_equal(spec.partition, is_split ? 7 : -1);
        action_spec_free(&spec);
    }
}

static void test_every_alias_runs_its_command(void **state)
{
    (void)state;
    for (const struct command_alias *a = command_table()->aliases; a->name != NULL; a++) {
        const struct command *c = command_named(command_table(), a->command);
        char line[200];
        assert_non_null(c);
        assert_null(command_noun_named(command_table(), a->name));
        if (!command_is_available(c, COMMAND_IN_SHELL)) {
            continue;
        }
        int count = 0;
        while (!command_check_count(c, count, NULL)) {
            count++;
        }
        snprintf(line, sizeof line, "%s%.*s", a->name, 2 * count, " a a a");
        assert_int_equal(parse(line), ERR_NONE);
        assert_ptr_equal(options.command, c);
        assert_int_equal(options.word_count, count);
    }
}

static void test_the_manual_gives_short_forms(void **state)
{
    (void)state;
    struct bytes page = {0};
    help_append_manual(&page);
    bytes_append(&page, "", 1);
    assert_non_null(strstr((const char *)page.data, "health; short form: contexts or ctx"));
    assert_non_null(strstr((const char *)page.data, "quit the console; short form: q"));
    bytes_free(&page);
}

static void test_units(void **state)
{
    (void)state;
    /* -1 means that the text is rejected. */
    static const struct {
        const char *text;
        int64_t ms;
        int64_t bytes;
    } cases[] = {
        {"7d", 604800000, -1},
        {"1h30m", 5400000, -1},
        {"1.1s", 1100, -1},
        {"6M", -1, 6291456},
        {"10GiB", -1, 10737418240},
        {"1.5 mb", -1, 1500000},
        {"7 days", 604800000, -1},
        {"1 Hour 30 minutes", 5400000, -1},
        {"6 months", -1, -1},
        {"1h 6M", -1, -1},
        {"10Gi", -1, 10737418240},
        {"400Mb", -1, -1},
        {"400 Mib", -1, -1},
        {"400mbit", -1, -1},
        {"20", -1, -1},
        {"", -1, -1},
        {"-1d", -1, -1},
        {"1e3s", -1, -1},
        {"1h30", -1, -1},
        {"99999999999TB", -1, -1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int64_t n = 0;
        assert_int_equal(text_parse_duration(cases[i].text, &n) ? n : -1, cases[i].ms);
        assert_int_equal(text_parse_size(cases[i].text, &n) ? n : -1, cases[i].bytes);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_negative_numbers_are_operands),
        cmocka_unit_test(test_advice_repeats_only_general_options),
        cmocka_unit_test(test_errors_name_the_option),
        cmocka_unit_test(test_a_repeated_option_does_not_lose_a_value),
        cmocka_unit_test(test_a_mistaken_check_is_still_a_check),
        cmocka_unit_test(test_help_fits_the_screen),
        cmocka_unit_test(test_every_row_is_well_formed),
        cmocka_unit_test(test_an_option_has_one_meaning),
        cmocka_unit_test(test_an_action_owns_its_parameters),
        cmocka_unit_test(test_each_verb_is_defined_once),
        cmocka_unit_test(test_a_partition_is_one_argument),
        cmocka_unit_test(test_every_alias_runs_its_command),
        cmocka_unit_test(test_the_manual_gives_short_forms),
        cmocka_unit_test(test_a_form_follows_its_command),
        cmocka_unit_test(test_an_option_selects_a_form),
        cmocka_unit_test(test_off_is_the_same_as_the_opposite_verb),
        cmocka_unit_test(test_units),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
