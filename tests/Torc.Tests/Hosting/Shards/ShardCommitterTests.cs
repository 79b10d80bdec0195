using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Torc.Core.Maps;
using Torc.Storage;

namespace Torc.Tests.Hosting.Shards;

/// <summary>Checks that a reply is sent only after its write has reached the log.</summary>
public class ShardCommitterTests
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);

    [Theory]
    [InlineData(Durability.OperatingSystem, false)]
    [InlineData(Durability.OperatingSystem, true)]
    [InlineData(Durability.EverySecond, true)]
    [InlineData(Durability.Always, false)]
    [InlineData(Durability.Always, true)]
    public async Task A_reply_comes_after_the_log_was_written(Durability durability, bool onLoop)
    {
        using var shard = new HostedShard(durability, onLoop: onLoop);
        (IDuplexPipe client, _, _) = shard.Connect();
        for (int i = 0; i < 200; i++)
        {
            string value = $"value-{i}-of-this-write-only";
            await Send(client, $"SET key {value}");
            (await ReadText(client, 5)).ShouldBe("+OK\r\n");
            shard.Disk.HasWritten(Encoding.ASCII.GetBytes(value)).ShouldBeTrue(value);
        }
    }

    [Theory]
    [InlineData(Durability.OperatingSystem, false)]
    [InlineData(Durability.OperatingSystem, true)]
    [InlineData(Durability.EverySecond, true)]
    public async Task A_reply_waits_for_a_write_that_blocks(Durability durability, bool onLoop)
    {
        using var shard = new HostedShard(durability, onLoop: onLoop);
        (IDuplexPipe client, _, _) = shard.Connect();
        await Send(client, "SET key 1");
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        Task blocked = shard.Disk.HoldWrites();
        await Send(client, "SET key 2");
        await blocked.WaitAsync(MaxWait);
        client.Input.TryRead(out _).ShouldBeFalse();
        shard.Disk.ReleaseWrites();
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
    }

    [Theory]
    [InlineData(Durability.OperatingSystem, false)]
    [InlineData(Durability.OperatingSystem, true)]
    [InlineData(Durability.EverySecond, true)]
    public async Task A_log_write_on_another_thread_delays_only_the_replies_that_depend_on_the_log(Durability durability, bool onLoop)
    {
        using var shard = new HostedShard(durability, onLoop: onLoop);
        (IDuplexPipe writer, _, _) = shard.Connect();
        (IDuplexPipe reader, _, _) = shard.Connect();
        await Send(writer, "SET key 1");
        (await ReadText(writer, 5)).ShouldBe("+OK\r\n");
        Task blocked = shard.Disk.HoldWrites();
        AppendAsMaintenanceDoes(shard);
        await blocked.WaitAsync(MaxWait);

        await Send(writer, "SET key 2");
        SpinWait.SpinUntil(() => shard.Host.Committer.HoldsAny, MaxWait).ShouldBeTrue();
        await Send(reader, "GET other");
        (await ReadText(reader, 5)).ShouldBe("$-1\r\n");
        await Send(reader, "GET key");
        writer.Input.TryRead(out _).ShouldBeFalse();

        shard.Disk.ReleaseWrites();
        (await ReadText(writer, 5)).ShouldBe("+OK\r\n");
        (await ReadText(reader, 7)).ShouldBe("$1\r\n2\r\n");
        shard.Disk.HasWritten("maintained"u8).ShouldBeTrue();
    }

    [Fact]
    public async Task Records_appended_by_maintenance_are_written_without_client_traffic()
    {
        using var shard = new HostedShard(Durability.OperatingSystem);
        (IDuplexPipe client, _, _) = shard.Connect();
        await Send(client, "SET key 1");
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        AppendAsMaintenanceDoes(shard);
        SpinWait.SpinUntil(() => shard.Disk.HasWritten("maintained"u8), MaxWait).ShouldBeTrue();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_full_disk_delays_acknowledgments_until_space_is_freed(bool onLoop)
    {
        using var shard = new HostedShard(Durability.OperatingSystem, onLoop: onLoop);
        (IDuplexPipe client, _, _) = shard.Connect();
        await Send(client, "SET key 1");
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
        shard.Disk.FillUp();
        await Send(client, "SET key 2");
        SpinWait.SpinUntil(() => IsDiskFull(shard), MaxWait).ShouldBeTrue();
        client.Input.TryRead(out _).ShouldBeFalse();
        shard.Disk.MakeSpace();
        (await ReadText(client, 5)).ShouldBe("+OK\r\n");
    }

    private static bool IsDiskFull(HostedShard shard)
    {
        lock (shard.Host.Gate)
            return shard.Host.Store.Statistics.IsDiskFull;
    }

    private static void AppendAsMaintenanceDoes(HostedShard shard)
    {
        long appended;
        lock (shard.Host.Gate)
        {
            shard.Host.Store.Put(new RecordKey(KeyspaceSettings.LocalId, 0, "maintained"u8), RecordFlags.None, 1, "row"u8).ShouldBe(PutOutcome.Done);
            appended = shard.Host.Store.AppendedOffset;
        }
        shard.Host.Committer.OnMaintained(appended);
    }

    private static Task Send(IDuplexPipe client, string command) =>
        client.Output.WriteAsync(Encoding.ASCII.GetBytes(command + "\r\n")).AsTask();

    private static async Task<string> ReadText(IDuplexPipe client, int count)
    {
        ReadResult read = await client.Input.ReadAtLeastAsync(count).AsTask().WaitAsync(MaxWait);
        string text = Encoding.ASCII.GetString(read.Buffer.Slice(0, Math.Min(count, read.Buffer.Length)).ToArray());
        client.Input.AdvanceTo(read.Buffer.GetPosition(Math.Min(count, read.Buffer.Length)));
        return text;
    }
}
