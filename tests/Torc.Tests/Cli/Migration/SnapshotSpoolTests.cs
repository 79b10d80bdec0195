using System.Text;
using Torc.Base;
using Torc.Cli.Migration.Sources;
using Torc.Commands.Migration;

namespace Torc.Tests.Cli.Migration;

/// <summary>
/// Tests the disk buffer (spool) for a snapshot that an import receives from Redis. Redis either announces the
/// snapshot's length, or ends it with a 40-byte mark.
/// </summary>
public sealed class SnapshotSpoolTests
{
    private static readonly byte[] Mark = [.. Enumerable.Range(0, 40).Select(static at => (byte)('a' + (at % 7)))];

    [Fact]
    public void A_snapshot_arrives_intact_with_little_spool_space_and_later_bytes_stay_unread()
    {
        for (ulong seed = 0; seed < 60; seed++)
        {
            var random = new SeededRandom(seed);
            byte[] snapshot = [.. Enumerable.Range(0, random.Below(3_000)).Select(_ => (byte)random.Below(256))];
            bool hasMark = seed % 2 == 0;
            byte[] expected = hasMark ? [.. snapshot, .. Mark] : snapshot;
            var input = new SourceInput(new ShortReadStream(hasMark ? expected : [.. snapshot, 42], 1 + random.Below(90)));
            string header = hasMark ? $"$EOF:{Encoding.ASCII.GetString(Mark)}" : $"${snapshot.Length}";
            var body = new SnapshotBody(input, header);
            using var spool =
                new SnapshotSpool(new Disk(100 + random.Below(500)), 1 + random.Below(900), body.Next, Ignore);
            using var received = new MemoryStream();

            spool.CopyTo(received, 1 + random.Below(200));

            received.ToArray().ShouldBe(expected, $"seed {seed}");
            input.Peek().ShouldBe(hasMark ? -1 : 42);
        }
    }

    [Fact]
    public void A_connection_that_ends_early_fails_the_reader()
    {
        var body = new SnapshotBody(new SourceInput(new MemoryStream(new byte[10])), "$11");
        using var spool = new SnapshotSpool(new MemoryStream(), 100, body.Next, Ignore);

        Should.Throw<EndOfStreamException>(() => spool.CopyTo(Stream.Null));
    }

    [Fact]
    public void A_directory_that_cannot_be_used_does_not_stop_the_transfer()
    {
        var body = new SnapshotBody(new SourceInput(new MemoryStream([7])), "$1");
        using SnapshotSpool spool = SnapshotSpool.CreateIn("/no/such/directory", spoolsAtOnce: 1, body.Next);

        (spool.ReadByte(), spool.ReadByte()).ShouldBe((7, -1));
    }

    [Fact]
    public void Concurrent_spools_leave_free_disk_space()
    {
        const int spools = 8;
        string directory = Path.GetTempPath();

        using SnapshotSpool spool = SnapshotSpool.CreateIn(directory, spools, static () => []);

        (spools * spool.CapacityBytes).ShouldBeLessThan(new DriveInfo(directory).AvailableFreeSpace);
    }

    private static void Ignore()
    {
    }

    private sealed class ShortReadStream(byte[] bytes, int bytesPerRead) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(buffer.Length, bytesPerRead)]);
    }

    private sealed class Disk(int freeBytes) : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer)
        {
            if (Position + buffer.Length > freeBytes)
                throw new IOException("No space left on device");
            base.Write(buffer);
        }
    }
}
