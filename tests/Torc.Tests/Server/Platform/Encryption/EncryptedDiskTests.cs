using Torc.Base;
using Torc.Server.Platform.Disks;
using Torc.Server.Platform.Encryption;
using Torc.Simulator.Disks;
using Torc.Storage.Disk;

namespace Torc.Tests.Server.Platform.Encryption;

public sealed class EncryptedDiskTests
{
    private const string Segment = "segment-0000000000000001.torc", Spare = "spare-0000000000000001.torc";
    private readonly CrashableDisk _real = new();

    /// <summary>
    /// The key ID and the ciphertext were computed independently from the format's specification, with <c>openssl kdf
    /// HKDF</c> and <c>openssl enc -aes-256-ctr</c>.
    /// </summary>
    [Fact]
    public void The_format_is_frozen()
    {
        _real.Create("segment-0000000000000001.5eb7181b4d671006.02020202020202020202020202020202.torc", 0, out IDiskFile? file);
        file!.Write(0, Convert.FromHexString("c5e3dce9e8566ab1c3996de3756fdff1c77fec025110b5d33fabb66a01847904246e3389fe81acc935e9cfcb9ddcbd"));
        _real.Under(1).Content(Segment).ShouldBe("A file as OpenSSL encrypts it, in three blocks.");
    }

    [Fact]
    public void Any_range_reads_as_it_was_written_and_space_that_never_was_reads_as_zeros()
    {
        const int written = 700_000, length = 800_000;
        var random = new SeededRandom(5);
        byte[] twin = [.. Enumerable.Range(0, length).Select(at => at < written && at % 5_000 > 100 ? (byte)random.Below(256) : (byte)0)];
        _real.Under(1).Create(Segment, length, out IDiskFile? made);
        using IDiskFile file = made!;
        for (int at = 0, count; at < written; at += count)
        {
            count = Math.Min(written - at, at == 0 ? 300_001 : 1 + random.Below(20_000));
            file.Write(at, twin.AsSpan(at, count)).ShouldBe(DiskOutcome.Done);
        }
        for (int read = 0; read < 300; read++)
        {
            int from = random.Below(written);
            byte[] bytes = new byte[read % 10 == 0 ? length - from : Math.Min(written - from, random.Below(read % 2 == 0 ? 40 : 30_000))];
            (read % 3 == 0 ? file.TryReadAtOnce(from, bytes) : file.Read(from, bytes) == DiskOutcome.Done).ShouldBeTrue();
            bytes.AsSpan().SequenceEqual(twin.AsSpan(from, bytes.Length)).ShouldBeTrue($"{bytes.Length} bytes at {from}");
        }
    }

    [Fact]
    public void Each_use_of_a_file_has_a_key_stream_of_its_own()
    {
        EncryptedDisk disk = _real.Under(1);
        var seen = new HashSet<string>();
        disk.Create(Spare, 64, out _);
        for (int use = 0; use < 10; use++)
        {
            disk.Rename(Spare, Segment);
            using (IDiskFile file = disk.Open(Segment))
                file.Write(0, new byte[64]);
            seen.Add(_real.Content(_real.List().Single().Name)).ShouldBeTrue();
            disk.Rename(Segment, Spare);
        }
    }

    [Fact]
    public void No_key_stream_is_used_for_a_second_text()
    {
        EncryptedDisk disk = _real.Under(1);
        disk.Create(Segment, 64, out IDiskFile? file);
        file!.Write(0, "the first text"u8);
        file.Write(4, "first text, and more"u8).ShouldBe(DiskOutcome.Done, "a retry may rewrite identical bytes");

        Should.Throw<InvariantException>(() => file.Write(4, "other"u8));
        Should.Throw<InvariantException>(() => disk.Open(Segment).Write(32, "a second handle"u8));
        Should.Throw<InvariantException>(() => _real.Under(1).Open(Segment).Write(32, "a later run"u8));
        file.SetLength(8);
        Should.Throw<InvariantException>(() => file.Write(8, "after a cut"u8));
    }

    [Fact]
    public void A_missing_key_is_named_with_those_that_were_given()
    {
        _real.Under(1).Create(Segment, 64, out _);
        Should.Throw<DataDirectoryException>(_real.Under(2, 3).CheckKeys).Message
            .ShouldContain($"is encrypted with key {TestKeys.Id(1)}, but the test has only {TestKeys.Id(2)}, {TestKeys.Id(3)}.");
        Should.Throw<DataDirectoryException>(new EncryptedDisk(_real, KeyRing.Empty, "shard").CheckKeys).Message.ShouldContain("no key is configured");
        Should.NotThrow(_real.Under(2, 1).CheckKeys);
    }

    [Fact]
    public void A_file_that_is_there_twice_is_refused()
    {
        _real.Under(1).Create(Segment, 64, out _);
        _real.Create(Segment, 64, out _);
        Should.Throw<DataDirectoryException>(() => _real.Under(1)).Message.ShouldContain("copied over another");
    }

    [Fact]
    public void A_segment_whose_hint_has_a_previous_key_is_outdated()
    {
        _real.Under(1).Create(Segment, 64, out _);
        _real.Under(1, 2).Open(Segment).IsOutdated.ShouldBeFalse();
        _real.Under(2, 1).Create("hint-0000000000000001.torc", 64, out _);
        _real.Under(1, 2).Open(Segment).IsOutdated.ShouldBeTrue();
    }
}
