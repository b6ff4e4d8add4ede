/* Saves, restores and compares directories on the simulated disk. */
#include "tests/unit/log/dir_save_restore.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void add_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct dir_image *image = ctx;
    assert_true(image->count < DIR_IMAGE_FILES_MAX);
    struct file_image *file = &image->files[image->count++];
    snprintf(file->path, sizeof file->path, "%s", path);
    bytes_append(&file->content, data, size);
}

void dir_image_save(struct dir_image *image, struct sim_node *node, const char *root)
{
    *image = (struct dir_image){.node = node};
    snprintf(image->root, sizeof image->root, "%s", root);
    sim_disk_walk(node, root, add_file, image);
    assert_true(image->count > 0);
}

void dir_image_free(struct dir_image *image)
{
    for (int i = 0; i < image->count; i++) {
        bytes_free(&image->files[i].content);
    }
    image->count = 0;
}

void dir_image_restore(const struct dir_image *image)
{
    sim_disk_remove(image->node, image->root);
    sim_disk_mkdir(image->node, image->root);
    for (int i = 0; i < image->count; i++) {
        const struct file_image *file = &image->files[i];
        char dir[sizeof file->path];
        snprintf(dir, sizeof dir, "%s", file->path);
        *strrchr(dir, '/') = '\0';
        if (!sim_disk_exists(image->node, dir)) {
            sim_disk_mkdir(image->node, dir);
        }
        sim_disk_put(image->node, file->path, file->content.data, file->content.size);
    }
}

struct comparison {
    const struct dir_image *image;
    const char *suffix;
    bool seen[DIR_IMAGE_FILES_MAX];
    char differs[256];
};

/* Returns true for files that the comparison ignores: those without `suffix`, and those that
 * opening a log directory always creates or removes. */
static bool may_change(const char *path, const char *suffix)
{
    size_t length = strlen(path);
    return strstr(path, "/.kafka_cleanshutdown") != NULL ||
           strstr(path, "/.barnabas-segments") != NULL || strstr(path, "/.lock") != NULL ||
           length < strlen(suffix) || strcmp(path + length - strlen(suffix), suffix) != 0;
}

static void compare_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct comparison *c = ctx;
    for (int i = 0; i < c->image->count; i++) {
        const struct file_image *file = &c->image->files[i];
        if (strcmp(file->path, path) == 0) {
            bool same = file->content.size == size &&
                        (size == 0 || memcmp(file->content.data, data, size) == 0);
            c->seen[i] = true;
            if (!same && !may_change(path, c->suffix)) {
                snprintf(c->differs, sizeof c->differs, "%s", path);
            }
            return;
        }
    }
    if (!may_change(path, c->suffix)) {
        snprintf(c->differs, sizeof c->differs, "%s", path);
    }
}

void dir_image_assert_unchanged(const struct dir_image *image, const char *suffix)
{
    struct comparison c = {.image = image, .suffix = suffix};
    sim_disk_walk(image->node, image->root, compare_file, &c);
    assert_string_equal(c.differs, "");
    for (int i = 0; i < image->count; i++) {
        if (!c.seen[i] && !may_change(image->files[i].path, suffix)) {
            fail_msg("%s was unexpectedly deleted", image->files[i].path);
        }
    }
}

struct file_image *dir_image_find(struct dir_image *image, const char *path)
{
    for (int i = 0; i < image->count; i++) {
        if (strcmp(image->files[i].path, path) == 0) {
            return &image->files[i];
        }
    }
    fail_msg("%s is missing", path);
    return NULL;
}
