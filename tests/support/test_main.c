#include "tests/support/test_main.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct test_file *files;

void test_main_register(struct test_file *file)
{
    file->next = files;
    files = file;
}

bool test_main_is_quick(void)
{
    return getenv("BARNABAS_QUICK") != NULL;
}

static const char *file_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

int main(int argc, char **argv)
{
    const char *name = file_name(argv[0]);
    char source[256];
    snprintf(source, sizeof source, "%s.c", name);
    for (const struct test_file *file = files; file != NULL; file = file->next) {
        if (strcmp(file_name(file->path), source) == 0) {
            return file->run(argc, argv);
        }
    }
    fprintf(stderr,
            "%s: this program has no file %s with TEST_MAIN(). Run it through one of the "
            "symbolic links test_* in its folder.\n",
            name, source);
    return 2;
}
