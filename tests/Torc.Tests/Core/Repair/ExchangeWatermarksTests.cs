using Torc.Base;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Repair;

/// <summary>
/// Tests which rows a replica skips (does not fetch) or prunes (deletes locally) when it syncs from a peer. Tombstones
/// up to a replica's GC watermark may have been collected, so an older row that the replica lacks may be a deleted one.
/// The peer's "proof", PeerProvenLiveUpTo, is the timestamp up to which it has seen every delete.
/// </summary>
public sealed class ExchangeWatermarksTests
{
    private static readonly byte[] Keyspaces = [254, 0];

    [Fact]
    public void An_old_row_is_skipped_if_the_peer_may_have_missed_its_delete()
    {
        var watermarks = new ExchangeWatermarks(Own: 100, PeerProvenLiveUpTo: 90, PruneBelow: 0);
        watermarks.UntrustedBelow.ShouldBe(100UL);
        watermarks.Skips(Live(95)).ShouldBeTrue();
        watermarks.Skips(Live(101)).ShouldBeFalse("newer than the watermark");
        (watermarks with { PeerProvenLiveUpTo = 100 }).Skips(Live(95)).ShouldBeFalse("the peer has seen every delete up to 100");
        (watermarks with { PeerProvenLiveUpTo = 100 }).Skips(Deleted(95)).ShouldBeTrue("it would be collected again");
        (watermarks with { PeerProvenLiveUpTo = 100 }).Skips(Deleted(101)).ShouldBeFalse();
    }

    [Theory]
    // The peer has seen every delete up to the local watermark, so its old row is fetched, but not its tombstone.
    [InlineData(100UL, 40UL, new[] { 1 })]
    [InlineData(0UL, 40UL, new int[0])]
    public void Missing_rows_below_the_watermark_are_fetched_only_if_the_proof_of_the_peer_covers_it(ulong proof, ulong own, int[] fetched)
    {
        using var exchange = Exchange(new ExchangeWatermarks(own, proof, 0), peerHasRows: true);
        List(exchange, Live(39, "a"), Deleted(39, "b"));
        using var local = new RangeListing();
        exchange.LocalListed(0, local);
        Enumerable.Range(0, exchange.FetchCount).Select(index => (int)exchange.KeyToFetch(index)[0] - 'a' + 1).ShouldBe(fetched);
        exchange.ToPrune.ShouldBeEmpty();
    }

    [Fact]
    public void A_row_that_exists_locally_is_compared_regardless_of_its_age()
    {
        using var exchange = Exchange(new ExchangeWatermarks(Own: 100, PeerProvenLiveUpTo: 0, PruneBelow: 0), peerHasRows: true);
        List(exchange, Deleted(39, "a"));
        using RangeListing local = Listing(Live(30, "a"));
        exchange.LocalListed(0, local);
        exchange.FetchCount.ShouldBe(1);
    }

    [Fact]
    public void A_replica_that_is_catching_up_checks_every_row_that_the_peer_lacks_for_pruning()
    {
        using var exchange = Exchange(new ExchangeWatermarks(0, 100, PruneBelow: 100), peerHasRows: true);
        List(exchange, Live(50, "a"));
        using RangeListing local = Listing(Live(50, "a"), Live(60, "b"), Live(101, "c"), Deleted(70, "d"));
        exchange.LocalListed(0, local);
        exchange.ToPrune.Select(index => (char)local.KeyOf(index)[0]).Order().ToArray()
            .ShouldBe(['b', 'c', 'd'], "even a newer row may contain data from below the watermark");
        exchange.FetchCount.ShouldBe(0);
    }

    [Fact]
    public void Rows_are_checked_for_pruning_even_if_the_peer_has_none()
    {
        using var exchange = Exchange(new ExchangeWatermarks(0, 100, PruneBelow: 100), peerHasRows: false);
        exchange.Step.ShouldBe(ExchangeStep.AskPeer);
        exchange.Keyspace.ShouldBe((byte)0, "the system keyspace is never pruned");
        List(exchange);
        exchange.Step.ShouldBe(ExchangeStep.ScanLocal);
        using RangeListing local = Listing(Live(60, "b"));
        exchange.LocalListed(0, local);
        exchange.ToPrune.Count.ShouldBe(1);
        exchange.Step.ShouldBe(ExchangeStep.Finished);
    }

    [Fact]
    public void Nothing_is_pruned_if_the_peer_is_no_longer_in_sync()
    {
        using var exchange = Exchange(new ExchangeWatermarks(0, 100, PruneBelow: 100), peerHasRows: true);
        exchange.PeerListed(0, peerIsInSync: false, [0, 0, 0, 0]).ShouldBeFalse();
    }

    [Fact]
    public void A_two_way_tree_descent_finds_ranges_that_only_the_local_replica_has()
    {
        var mine = new MerkleTree(1);
        mine.Change(0xF000_0000_0000_0000, 7);
        using var answer = new ByteWriter();
        TreeDescent.TryAnswer(new MerkleTree(1), 0, [0, 0, 0, 0], answer).ShouldBeTrue();
        foreach (bool bothWays in new[] { false, true })
        {
            var descent = new TreeDescent();
            descent.Begin(1, 1, bothWays);
            descent.TryAcceptReply(answer.Written, mine).ShouldBeTrue();
            descent.Ranges.Count.ShouldBe(bothWays ? 1 : 0);
        }
    }

    private static RangeEntry Live(ulong stamp, string key = "a") => Entry(stamp, key, digest: 42);

    private static RangeEntry Deleted(ulong stamp, string key = "a") => Entry(stamp, key, RowView.Tombstone(new Version(stamp, 1)).Digest);

    private static RangeEntry Entry(ulong stamp, string key, ulong digest) => new(key[0], new Version(stamp, 1), digest, 0, 1);

    /// <summary>
    /// Returns an exchange that has finished the system keyspace, and is about to list all of database 0.
    /// </summary>
    private static PartitionExchange Exchange(in ExchangeWatermarks watermarks, bool peerHasRows)
    {
        var exchange = new PartitionExchange(0, 1, Keyspaces, new UnbuiltTrees());
        using var roots = new ByteWriter();
        if (peerHasRows)
            PeerRoot.Write(roots, 0, null);
        exchange.OnPeerRoots(true, roots.Written, watermarks).ShouldBeTrue();
        return exchange;
    }

    private static void List(PartitionExchange exchange, params RangeEntry[] entries)
    {
        using RangeListing listing = Listing(entries);
        using var bytes = new ByteWriter();
        listing.Encode(bytes);
        exchange.PeerListed(0, peerIsInSync: true, bytes.Written).ShouldBeTrue();
    }

    private static RangeListing Listing(params RangeEntry[] entries)
    {
        var listing = new RangeListing();
        foreach (RangeEntry entry in entries)
        {
            byte[] key = [(byte)entry.Hash];
            listing.Add(StableHash.Hash64(key), key, entry.MaxVersion, entry.Digest).ShouldBeTrue();
        }
        listing.Sort();
        return listing;
    }

    /// <summary>Reports an empty system keyspace (254), and no Merkle tree yet for the user database.</summary>
    private sealed class UnbuiltTrees : IOwnTrees
    {
        public bool TryGetTree(byte keyspace, out MerkleTree? tree)
        {
            tree = null;
            return keyspace == 254;
        }
    }
}
