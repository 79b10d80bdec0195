using Torc.Base;
using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Simulator.Disks;
using Torc.Storage.Disk;

namespace Torc.Tests.Platform.Encryption;

public sealed class EncryptedDiskTests
{
    private const string Segment = "segment-0000000000000001.torc", Spare = "spare-0000000000000001.torc";
    private readonly CrashableDisk _rawDisk = new();

    /// <summary>
    /// The key ID and the ciphertext were computed independently from the format's specification, with <c>openssl kdf
    /// HKDF</c> and <c>openssl enc -aes-256-ctr</c>.
    /// </summary>
    [Fact]
    public void The_format_is_frozen()
    {
        _rawDisk.Create("segment-0000000000000001.5eb7181b4d671006.02020202020202020202020202020202.torc", 0, out IDiskFile? file);
        file!.Write(0, Convert.FromHexString("c5e3dce9e8566ab1c3996de3756fdff1c77fec025110b5d33fabb66a01847904246e3389fe81acc935e9cfcb9ddcbd"));
        _rawDisk.EncryptedWith(1).Content(Segment).ShouldBe("A file as OpenSSL encrypts it, in three blocks.");
    }

    [Fact]
    public void Any_range_reads_back_as_written_and_unwritten_space_reads_as_zeros()
    {
        const int written = 700_000, length = 800_000;
        var random = new SeededRandom(5);
        byte[] model = [.. Enumerable.Range(0, length).Select(at => at < written && at % 5_000 > 100 ? (byte)random.Below(256) : (byte)0)];
        _rawDisk.EncryptedWith(1).Create(Segment, length, out IDiskFile? made);
        using IDiskFile file = made!;
        for (int at = 0, count; at < written; at += count)
        {
            count = Math.Min(written - at, at == 0 ? 300_001 : 1 + random.Below(20_000));
            file.Write(at, model.AsSpan(at, count)).ShouldBe(DiskOutcome.Done);
        }
        for (int read = 0; read < 300; read++)
        {
            int from = random.Below(written);
            byte[] bytes = new byte[read % 10 == 0 ? length - from : Math.Min(written - from, random.Below(read % 2 == 0 ? 40 : 30_000))];
            (read % 3 == 0 ? file.TryReadCached(from, bytes) : file.Read(from, bytes) == DiskOutcome.Done).ShouldBeTrue();
            bytes.AsSpan().SequenceEqual(model.AsSpan(from, bytes.Length)).ShouldBeTrue($"{bytes.Length} bytes at {from}");
        }
    }

    [Fact]
    public void A_recycled_file_gets_a_new_key_stream()
    {
        EncryptedDisk disk = _rawDisk.EncryptedWith(1);
        var seen = new HashSet<string>();
        disk.Create(Spare, 64, out _);
        for (int use = 0; use < 10; use++)
        {
            disk.Rename(Spare, Segment);
            using (IDiskFile file = disk.Open(Segment))
                file.Write(0, new byte[64]);
            seen.Add(_rawDisk.Content(_rawDisk.List().Single().Name)).ShouldBeTrue();
            disk.Rename(Segment, Spare);
        }
    }

    [Fact]
    public void A_key_stream_is_never_reused_for_different_plaintext()
    {
        EncryptedDisk disk = _rawDisk.EncryptedWith(1);
        disk.Create(Segment, 64, out IDiskFile? file);
        file!.Write(0, "the first text"u8);
        file.Write(4, "first text, and more"u8).ShouldBe(DiskOutcome.Done, "a retry may rewrite identical bytes");

        Should.Throw<InvariantException>(() => file.Write(4, "other"u8));
        Should.Throw<InvariantException>(() => disk.Open(Segment).Write(32, "a second handle"u8));
        Should.Throw<InvariantException>(() => _rawDisk.EncryptedWith(1).Open(Segment).Write(32, "a later run"u8));
        file.SetLength(8);
        Should.Throw<InvariantException>(() => file.Write(8, "after a cut"u8));
    }

    [Fact]
    public void The_error_for_a_missing_key_lists_the_configured_keys()
    {
        _rawDisk.EncryptedWith(1).Create(Segment, 64, out _);
        Should.Throw<DataDirectoryException>(_rawDisk.EncryptedWith(2, 3).CheckKeys).Message
            .ShouldContain($"is encrypted with key {TestKeys.Id(1)}, but the test has only {TestKeys.Id(2)}, {TestKeys.Id(3)}.");
        Should.Throw<DataDirectoryException>(new EncryptedDisk(_rawDisk, KeyRing.Empty, "shard").CheckKeys).Message.ShouldContain("no key is configured");
        Should.NotThrow(_rawDisk.EncryptedWith(2, 1).CheckKeys);
    }

    [Fact]
    public void A_file_that_exists_both_encrypted_and_unencrypted_is_refused()
    {
        _rawDisk.EncryptedWith(1).Create(Segment, 64, out _);
        _rawDisk.Create(Segment, 64, out _);
        Should.Throw<DataDirectoryException>(() => _rawDisk.EncryptedWith(1)).Message.ShouldContain("copied over another");
    }

    [Fact]
    public void A_segment_is_outdated_if_its_hint_file_uses_a_previous_key()
    {
        _rawDisk.EncryptedWith(1).Create(Segment, 64, out _);
        _rawDisk.EncryptedWith(1, 2).Open(Segment).IsOutdated.ShouldBeFalse();
        _rawDisk.EncryptedWith(2, 1).Create("hint-0000000000000001.torc", 64, out _);
        _rawDisk.EncryptedWith(1, 2).Open(Segment).IsOutdated.ShouldBeTrue();
    }
}
