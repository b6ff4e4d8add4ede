#include "common/wire/decompress.h"

#include <isa-l/crc.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

#include "common/wire/compress.h"
#include "common/wire/snappy_framing.h"
#include "common/wire/wire.h"

enum { CHUNK_BYTES = 64 << 10, GZIP_WINDOW_BITS = 15 + 16, ZSTD_WINDOW_LOG_LIMIT = 27 };
/* A further spare context exists only once that many threads have decompressed at the same time. */
enum { ZSTD_SPARES = 8 };

static _Atomic size_t further_spare_bytes;
static _Atomic size_t further_spare_limit_bytes;

struct decompressor {
    enum batch_codec codec;
    struct wire_in in;
    size_t limit_bytes;
    size_t produced_bytes;
    bool ended;
    bool xerial_framed;
    z_stream gzip;
    uint32_t gzip_crc; /* of the current member's output */
    LZ4F_dctx *lz4;
    ZSTD_DCtx *zstd;
    _Atomic(ZSTD_DCtx *) *zstd_spare; /* NULL, or ZSTD_SPARES places for the context after use. */
};

/* Creating a zstd context costs more than decompressing a small batch, so contexts are reused. A
 * context keeps its largest buffer, and would then accept matches beyond a smaller window, which
 * consumers reject. Each window size therefore has its own spare contexts.
 *
 * Returns NULL unless the data is one frame with a common window size (RFC 8878, 3.1.1.1). */
static _Atomic(ZSTD_DCtx *) *find_zstd_spare(const uint8_t *data, size_t size)
{
    enum { FLAGS_AT = 4, WINDOW_AT = 5, SINGLE_SEGMENT = 0x20, MANTISSAS = 8, EXPONENTS = 12 };
    static const uint8_t magic[] = {0x28, 0xB5, 0x2F, 0xFD};
    static _Atomic(ZSTD_DCtx *) without_window[ZSTD_SPARES], by_exponent[EXPONENTS][ZSTD_SPARES];
    if (size <= WINDOW_AT || memcmp(data, magic, sizeof magic) != 0 ||
        ZSTD_findFrameCompressedSize(data, size) != size) {
        return NULL;
    }
    if (data[FLAGS_AT] & SINGLE_SEGMENT) {
        return without_window;
    }
    int exponent = data[WINDOW_AT] / MANTISSAS;
    return data[WINDOW_AT] % MANTISSAS == 0 && exponent < EXPONENTS ? by_exponent[exponent] : NULL;
}

void decompressor_set_spare_limit(size_t bytes)
{
    further_spare_limit_bytes = bytes;
}

size_t decompressor_spare_bytes(void)
{
    return further_spare_bytes;
}

static void acquire_zstd(struct decompressor *d)
{
    d->zstd_spare = find_zstd_spare(d->in.at, wire_in_left(&d->in));
    for (int i = 0; d->zstd_spare != NULL && d->zstd == NULL && i < ZSTD_SPARES; i++) {
        d->zstd = atomic_exchange(&d->zstd_spare[i], NULL);
        if (i > 0 && d->zstd != NULL) {
            further_spare_bytes -= ZSTD_sizeof_DCtx(d->zstd);
        }
    }
    if (d->zstd == NULL) {
        d->zstd = ZSTD_createDCtx();
        ASSERT(d->zstd != NULL);
        ZSTD_DCtx_setParameter(d->zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG_LIMIT);
    }
}

/* Returns false if the caller still owns the context. */
static bool keep_further_spare(_Atomic(ZSTD_DCtx *) *spares, ZSTD_DCtx *context)
{
    size_t bytes = ZSTD_sizeof_DCtx(context);
    bool fits = atomic_fetch_add(&further_spare_bytes, bytes) + bytes <= further_spare_limit_bytes;
    for (int i = 1; fits && i < ZSTD_SPARES; i++) {
        ZSTD_DCtx *empty = NULL;
        if (atomic_compare_exchange_strong(&spares[i], &empty, context)) {
            return true;
        }
    }
    further_spare_bytes -= bytes;
    return false;
}

static void release_zstd(struct decompressor *d)
{
    enum { SPARE_BYTES_MAX = 4 << 20 };
    if (d->zstd_spare != NULL && ZSTD_sizeof_DCtx(d->zstd) <= SPARE_BYTES_MAX) {
        ZSTD_DCtx_reset(d->zstd, ZSTD_reset_session_only);
        d->zstd = atomic_exchange(&d->zstd_spare[0], d->zstd);
        if (d->zstd != NULL && keep_further_spare(d->zstd_spare, d->zstd)) {
            return;
        }
    }
    ZSTD_freeDCtx(d->zstd);
}

/* Each codec has a *_step function that decompresses one chunk into `out` and sets d->ended at the
 * end of the stream. This one copies uncompressed data. */

static enum err plain_step(struct decompressor *d, struct bytes *out)
{
    size_t size = wire_in_left(&d->in) < CHUNK_BYTES ? wire_in_left(&d->in) : CHUNK_BYTES;
    bytes_append(out, wire_get_raw(&d->in, size), size);
    d->ended = wire_in_left(&d->in) == 0;
    return ERR_NONE;
}

static uint32_t load_le32(const uint8_t *at)
{
    return at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

/* Compares the CRC and the size that end a member with its output (RFC 1952, 2.3.1). */
static bool gzip_trailer_matches(const struct decompressor *d)
{
    return load_le32(d->in.at - 8) == d->gzip_crc &&
           load_le32(d->in.at - 4) == (uint32_t)d->gzip.total_out;
}

/* Java consumers use zlib, so a faster library could accept data that they cannot read. ISA-L
 * computes only the CRC. zlib still has to check a header that has a CRC of its own. */
static enum err gzip_step(struct decompressor *d, struct bytes *out)
{
    enum { FLAGS_AT = 3, HAS_HEADER_CRC = 2 };
    if (d->gzip.total_in == 0) {
        d->gzip_crc = 0;
        inflateValidate(&d->gzip, wire_in_left(&d->in) <= FLAGS_AT ||
                                      (d->in.at[FLAGS_AT] & HAS_HEADER_CRC) != 0);
    }
    size_t start = out->size;
    d->gzip.next_in = (Bytef *)(uintptr_t)d->in.at;
    d->gzip.avail_in = (uInt)wire_in_left(&d->in);
    d->gzip.next_out = bytes_extend(out, CHUNK_BYTES);
    d->gzip.avail_out = CHUNK_BYTES;
    int code = inflate(&d->gzip, Z_NO_FLUSH);
    out->size -= d->gzip.avail_out;
    d->in.at = d->gzip.next_in;
    d->gzip_crc = crc32_gzip_refl(d->gzip_crc, out->data + start, out->size - start);
    if (code == Z_STREAM_END && gzip_trailer_matches(d)) {
        d->ended = d->gzip.avail_in == 0;
        code = inflateReset(&d->gzip); /* another gzip member may follow */
    }
    return code == Z_OK ? ERR_NONE : ERR_CORRUPT;
}

static bool has_xerial_header(const uint8_t *data, size_t size)
{
    return size >= XERIAL_HEADER_BYTES && memcmp(data, XERIAL_HEADER, XERIAL_MAGIC_BYTES) == 0;
}

static enum err snappy_step(struct decompressor *d, struct bytes *out)
{
    /* Snappy expands 3 input bytes to at most 64, so a block that declares a compression ratio of
     * 22 or more is corrupt. */
    enum { RATIO_LIMIT = 22 };
    if (!d->xerial_framed && has_xerial_header(d->in.at, wire_in_left(&d->in))) {
        d->xerial_framed = true;
        d->in.at += XERIAL_HEADER_BYTES;
        d->ended = wire_in_left(&d->in) == 0;
        return ERR_NONE;
    }
    size_t size = d->xerial_framed ? wire_get_u32(&d->in) : wire_in_left(&d->in);
    const char *block = (const char *)wire_get_raw(&d->in, size);
    size_t declared = 0;
    if (d->in.error != ERR_NONE ||
        snappy_uncompressed_length(block, size, &declared) != SNAPPY_OK) {
        return ERR_CORRUPT;
    }
    if (declared > d->limit_bytes - d->produced_bytes) {
        return ERR_TOO_LARGE;
    }
    if (declared / RATIO_LIMIT >= size) {
        return ERR_CORRUPT;
    }
    d->ended = wire_in_left(&d->in) == 0;
    char *to = (char *)bytes_extend(out, declared);
    return snappy_uncompress(block, size, to, &declared) == SNAPPY_OK ? ERR_NONE : ERR_CORRUPT;
}

static enum err lz4_step(struct decompressor *d, struct bytes *out)
{
    size_t produced = CHUNK_BYTES;
    size_t consumed = wire_in_left(&d->in);
    size_t expected = LZ4F_decompress(d->lz4, bytes_extend(out, CHUNK_BYTES), &produced, d->in.at,
                                      &consumed, NULL);
    if (LZ4F_isError(expected)) {
        return ERR_CORRUPT;
    }
    out->size -= CHUNK_BYTES - produced;
    d->in.at += consumed;
    d->ended = expected == 0;
    return d->ended && wire_in_left(&d->in) > 0 ? ERR_CORRUPT : ERR_NONE;
}

static enum err zstd_step(struct decompressor *d, struct bytes *out)
{
    ZSTD_inBuffer from = {d->in.at, wire_in_left(&d->in), 0};
    ZSTD_outBuffer to = {bytes_extend(out, CHUNK_BYTES), CHUNK_BYTES, 0};
    size_t expected = ZSTD_decompressStream(d->zstd, &to, &from);
    out->size -= to.size - to.pos;
    d->in.at += from.pos;
    d->ended = expected == 0 && from.pos == from.size;
    return ZSTD_isError(expected) ? ERR_CORRUPT : ERR_NONE;
}

static const struct {
    const char *name;
    enum err (*step)(struct decompressor *d, struct bytes *out);
} codecs[] = {
    [BATCH_NONE] = {"plain", plain_step},     [BATCH_GZIP] = {"gzip", gzip_step},
    [BATCH_SNAPPY] = {"snappy", snappy_step}, [BATCH_LZ4] = {"lz4", lz4_step},
    [BATCH_ZSTD] = {"zstd", zstd_step},
};

struct decompressor *decompressor_new(enum batch_codec codec, const void *data, size_t size,
                                      size_t limit_bytes)
{
    ASSERT(size <= UINT_MAX);
    struct decompressor *d = mem_zalloc(sizeof *d);
    d->codec = codec;
    d->in = wire_in_of(data, size);
    d->limit_bytes = limit_bytes;
    if (codec == BATCH_GZIP) {
        int code = inflateInit2(&d->gzip, GZIP_WINDOW_BITS);
        ASSERT(code == Z_OK);
    } else if (codec == BATCH_LZ4) {
        size_t result = LZ4F_createDecompressionContext(&d->lz4, LZ4F_VERSION);
        ASSERT(!LZ4F_isError(result));
    } else if (codec == BATCH_ZSTD) {
        acquire_zstd(d);
    }
    return d;
}

enum err decompressor_read(struct decompressor *d, struct bytes *out, struct err_text *text)
{
    if (d->codec > BATCH_ZSTD) {
        return ERR_FAIL(text, ERR_UNSUPPORTED, "compression codec %d is not known", (int)d->codec);
    }
    size_t start = out->size;
    enum err error = ERR_NONE;
    while (error == ERR_NONE && !d->ended && out->size == start) {
        const uint8_t *before = d->in.at;
        error = codecs[d->codec].step(d, out);
        if (error == ERR_NONE && !d->ended && d->in.at == before && out->size == start) {
            error = ERR_CORRUPT; /* the input ends inside a frame */
        }
    }
    if (error == ERR_NONE && out->size - start > d->limit_bytes - d->produced_bytes) {
        error = ERR_TOO_LARGE;
    }
    if (error == ERR_NONE) {
        d->produced_bytes += out->size - start;
        return ERR_NONE;
    }
    out->size = start;
    if (error == ERR_TOO_LARGE) {
        err_set(text, "%s data decompresses to more than %zu bytes", codecs[d->codec].name,
                d->limit_bytes);
    } else {
        err_set(text, "%s data is malformed or truncated", codecs[d->codec].name);
    }
    return error;
}

void decompressor_free(struct decompressor *d)
{
    if (d == NULL) {
        return;
    }
    if (d->codec == BATCH_GZIP) {
        inflateEnd(&d->gzip);
    } else if (d->codec == BATCH_ZSTD) {
        release_zstd(d);
    }
    LZ4F_freeDecompressionContext(d->lz4);
    mem_free(d);
}

enum err batch_decompress(enum batch_codec codec, const void *data, size_t size, size_t limit_bytes,
                          struct bytes *out, struct err_text *text)
{
    struct decompressor *d = decompressor_new(codec, data, size, limit_bytes);
    size_t start = out->size;
    enum err error = ERR_NONE;
    while (error == ERR_NONE && !d->ended) {
        error = decompressor_read(d, out, text);
    }
    decompressor_free(d);
    if (error != ERR_NONE) {
        out->size = start;
    }
    return error;
}

bool compression_is_portable(enum batch_codec codec, const uint8_t *data, size_t size)
{
    enum { LZ4_FLAGS_AT = 4, LZ4_INDEPENDENT_BLOCKS = 0x20, LZ4_DICTIONARY = 0x01 };
    if (codec == BATCH_LZ4 && size > LZ4_FLAGS_AT) {
        return (data[LZ4_FLAGS_AT] & (LZ4_INDEPENDENT_BLOCKS | LZ4_DICTIONARY)) ==
               LZ4_INDEPENDENT_BLOCKS;
    }
    if (codec == BATCH_SNAPPY && has_xerial_header(data, size)) {
        struct wire_in version = wire_in_of(data + XERIAL_MAGIC_BYTES, 4);
        return wire_get_i32(&version) >= 1;
    }
    return true;
}
