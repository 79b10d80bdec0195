using Torc.Base;
using Torc.Core.Repair;

namespace Torc.Tests.Core.Repair;

public sealed class MerkleTreeTests
{
    private static readonly byte[] Keyspaces = [0];

    /// <summary>
    /// Keys are added, updated and deleted while the tree is being built and rebuilt at different depths.
    /// </summary>
    [Fact]
    public void An_incrementally_updated_tree_equals_one_built_from_scratch()
    {
        for (ulong seed = 1; seed <= 200; seed++)
            ChangeAndBuild(seed);
    }

    private static void ChangeAndBuild(ulong seed)
    {
        var random = new SeededRandom(seed);
        var rows = new SortedDictionary<ulong, ulong>();
        for (int row = random.Below(300); row > 0; row--)
            rows[random.Next()] = random.Next() | 1;
        var tree = new PartitionTree(isEmpty: rows.Count == 0);
        for (int step = 0; step < 400; step++)
        {
            ulong key = rows.Count > 0 && random.Chance(0.5) ? rows.Keys.ElementAt(random.Below(rows.Count)) : random.Next();
            ulong before = rows.GetValueOrDefault(key), after = random.Chance(0.2) ? 0 : random.Next() | 1;
            tree.Change(key, before, after);
            rows[key] = after;
            if (!tree.IsBuilding && random.Chance(0.05))
                tree.BeginBuild(random.Below(5_000));
            else if (tree.IsBuilding && random.Chance(0.5))
                CountRange(tree, rows, random);
        }
        while (tree.IsBuilding || tree.Tree is null)
        {
            if (!tree.IsBuilding)
                tree.BeginBuild(rows.Count);
            CountRange(tree, rows, random);
        }
        var expected = new MerkleTree(tree.Tree.Depth);
        foreach ((ulong key, ulong hash) in rows)
            expected.Change(key, hash);
        tree.Tree.Root.ShouldBe(expected.Root, $"seed {seed}");
        for (int leaf = 0; leaf < MerkleTree.NodesAt(expected.Depth); leaf++)
            tree.Tree.NodeAt(expected.Depth, leaf).ShouldBe(expected.NodeAt(expected.Depth, leaf), $"seed {seed}");
    }

    [Fact]
    public void Trees_of_different_depth_agree_on_the_levels_that_both_have()
    {
        var random = new SeededRandom(3);
        MerkleTree shallow = new(2), deep = new(4);
        for (int row = 0; row < 1_000; row++)
        {
            ulong key = random.Next(), hash = random.Next();
            shallow.Change(key, hash);
            deep.Change(key, hash);
        }
        deep.Root.ShouldBe(shallow.Root);
        deep.NodeAt(0, 0).ShouldBe(deep.Root);
        for (int node = 0; node < MerkleTree.NodesAt(2); node++)
            deep.NodeAt(2, node).ShouldBe(shallow.NodeAt(2, node));
    }

    [Fact]
    public void A_descent_finds_exactly_the_ranges_that_differ()
    {
        for (ulong seed = 1; seed <= 100; seed++)
            Descend(seed);
    }

    private static void Descend(ulong seed)
    {
        var random = new SeededRandom(seed);
        int depth = 1 + random.Below(3), rows = random.Below(2_000);
        MerkleTree mine = new(depth), theirs = new(1 + random.Below(4));
        for (int row = 0; row < rows; row++)
        {
            ulong key = random.Next(), hash = random.Next();
            mine.Change(key, hash);
            theirs.Change(key, hash);
        }
        var differing = new List<ulong>();
        for (int count = 1 + random.Below(30); count > 0; count--)
        {
            differing.Add(random.Next());
            theirs.Change(differing[^1], random.Next());
        }
        var descent = new TreeDescent();
        descent.Begin(mine.Depth, theirs.Depth);
        while (!descent.IsFinished)
            descent.TryAcceptReply(Answer(descent, theirs), mine).ShouldBeTrue();
        foreach (ulong key in differing)
            descent.Ranges.Count(range => HashRange.Contains(range.From, range.End, key)).ShouldBe(1, $"seed {seed}");
        int common = Math.Min(mine.Depth, theirs.Depth);
        var leaves = differing.Select(key => key >> (64 - 4 * common)).ToHashSet();
        ulong width = 1UL << (64 - 4 * common);
        foreach ((ulong from, ulong end) in descent.Ranges)
        {
            for (ulong leaf = from; leaf != end; leaf += width)
                leaves.ShouldContain(leaf >> (64 - 4 * common), $"seed {seed}");
        }
    }

    /// <summary>Between two looks, some missing rows arrive, and the peer gets new ones.</summary>
    [Fact]
    public void A_recheck_keeps_every_old_difference_that_lasts_and_adds_no_new_one()
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            var random = new SeededRandom(seed);
            int depth = 1 + random.Below(4), shift = 64 - (4 * depth);
            MerkleTree mine = new(depth), theirs = new(depth + random.Below(2));
            List<(ulong Key, ulong Hash)> missing = AddRows(theirs, random, 1 + random.Below(400));
            HashSet<ulong> expected = [.. missing.Select(row => row.Key >> shift)];
            var descent = new TreeDescent();
            descent.Begin(mine.Depth, theirs.Depth);
            for (int look = 0; look < 4 && expected.Count > 0; look++)
            {
                if (look > 0)
                {
                    foreach ((ulong key, ulong hash) in missing.Where(_ => random.Chance(0.7)).ToArray())
                    {
                        mine.Change(key, hash);
                        missing.Remove((key, hash));
                    }
                    missing.AddRange(AddRows(theirs, random, random.Below(10)));
                    expected.IntersectWith(missing.Select(row => row.Key >> shift));
                    descent.Recheck();
                }
                while (!descent.IsFinished)
                    descent.TryAcceptReply(Answer(descent, theirs), mine).ShouldBeTrue();
                descent.Ranges.SelectMany(range => LeavesOf(range, shift)).ShouldBe(expected.Order(), $"seed {seed}");
            }
        }
    }

    private static List<(ulong Key, ulong Hash)> AddRows(MerkleTree tree, SeededRandom random, int count)
    {
        List<(ulong Key, ulong Hash)> rows =
            [.. Enumerable.Range(0, count).Select(_ => (random.Next(), random.Next()))];
        rows.ForEach(row => tree.Change(row.Key, row.Hash));
        return rows;
    }

    private static IEnumerable<ulong> LeavesOf((ulong From, ulong End) range, int shift)
    {
        for (ulong leaf = range.From >> shift; leaf <= (range.End - 1) >> shift; leaf++)
            yield return leaf;
    }

    /// <summary>Counts the message bodies of the whole anti-entropy exchange, assuming keys of 40 bytes.</summary>
    [Fact]
    public void One_differing_row_in_a_million_costs_less_than_64_kB()
    {
        const int rows = 1_000_000;
        var random = new SeededRandom(7);
        int depth = MerkleTree.DepthFor(rows);
        MerkleTree mine = new(depth), theirs = new(depth);
        const ulong changed = 0x0123_4567_89ab_cdef;
        int inLeaf = 0;
        for (int row = 0; row < rows; row++)
        {
            ulong key = random.Next(), hash = random.Next();
            mine.Change(key, hash);
            theirs.Change(key, hash);
            inLeaf += key >> (64 - 4 * depth) == changed >> (64 - 4 * depth) ? 1 : 0;
        }
        theirs.Change(changed, 99);
        using var exchange = new PartitionExchange(0, 1, Keyspaces, new LocalTrees(mine));
        using var bytes = new ByteWriter();
        PeerRoot.Write(bytes, 0, theirs);
        exchange.OnPeerRoots(peerIsInSync: true, bytes.Written).ShouldBeTrue();
        long requestBytes = 0;
        while (exchange.Step == ExchangeStep.AskNodes)
        {
            requestBytes += 10 + exchange.NodesToExpand.Length * sizeof(int);
            bytes.Clear();
            TreeDescent.TryAnswer(theirs, exchange.Level, EncodeRequest(exchange.NodesToExpand), bytes).ShouldBeTrue();
            exchange.OnPeerNodes(answered: true, bytes.Written);
        }
        exchange.Step.ShouldBe(ExchangeStep.AskPeer);
        HashRange.Contains(exchange.From, exchange.To, changed).ShouldBeTrue();
        (exchange.To - exchange.From).ShouldBe(1UL << (64 - 4 * depth));
        inLeaf.ShouldBeLessThanOrEqualTo(2 * MerkleTree.RowsPerLeafMax);
        long listing = (inLeaf + 1) * (4 + 40 + 24);
        (requestBytes + exchange.BytesCompared + listing).ShouldBeLessThan(64 * 1024);
    }

    [Fact]
    public void Equal_roots_end_an_exchange_and_a_missing_tree_falls_back_to_listing_keys()
    {
        var tree = new MerkleTree(1);
        tree.Change(5, 6);
        using var roots = new ByteWriter();
        PeerRoot.Write(roots, 0, tree);
        using var equal = new PartitionExchange(0, 1, Keyspaces, new LocalTrees(tree));
        equal.OnPeerRoots(true, roots.Written).ShouldBeTrue();
        equal.Step.ShouldBe(ExchangeStep.Finished);
        equal.PeerWasInSync.ShouldBeTrue();

        using var unbuilt = new PartitionExchange(0, 1, Keyspaces, new LocalTrees(null, isBuilt: false));
        unbuilt.OnPeerRoots(true, roots.Written).ShouldBeTrue();
        unbuilt.Step.ShouldBe(ExchangeStep.AskPeer);
        (unbuilt.From, unbuilt.To).ShouldBe((0UL, 0UL));

        using var treesOnly = new PartitionExchange(0, 1, Keyspaces, new LocalTrees(null, isBuilt: false), onlyTrees: true);
        treesOnly.OnPeerRoots(true, roots.Written).ShouldBeTrue();
        treesOnly.Step.ShouldBe(ExchangeStep.Finished);
        treesOnly.SkippedKeyspace.ShouldBeTrue();
    }

    [Fact]
    public void Malformed_roots_and_nodes_are_refused()
    {
        using var exchange = new PartitionExchange(0, 1, Keyspaces, new LocalTrees(new MerkleTree(1)));
        exchange.OnPeerRoots(true, [0, 1, 2]).ShouldBeFalse();
        exchange.OnPeerRoots(true, [9, 1, 1, 1, 1, 1, 1, 1, 1, 1]).ShouldBeFalse();
        exchange.OnPeerRoots(true, [0, 99, 1, 1, 1, 1, 1, 1, 1, 1]).ShouldBeFalse();
        exchange.OnPeerRoots(true, [0, 1, 1, 1, 1, 1, 1, 1, 1, 1]).ShouldBeTrue();
        exchange.OnPeerNodes(answered: true, [1, 2, 3]);
        exchange.Step.ShouldBe(ExchangeStep.AskPeer, "the exchange falls back to listing keys");
        using var answer = new ByteWriter();
        TreeDescent.TryAnswer(new MerkleTree(1), 1, [], answer).ShouldBeFalse();
        TreeDescent.TryAnswer(new MerkleTree(2), 1, [16, 0, 0, 0], answer).ShouldBeFalse();
    }

    private static byte[] Answer(TreeDescent descent, MerkleTree theirs)
    {
        using var answer = new ByteWriter();
        TreeDescent.TryAnswer(theirs, descent.Level, EncodeRequest(descent.NodesToExpand), answer).ShouldBeTrue();
        return answer.Written.ToArray();
    }

    private static byte[] EncodeRequest(ReadOnlySpan<int> nodes)
    {
        using var bytes = new ByteWriter();
        foreach (int node in nodes)
            bytes.WriteUInt32((uint)node);
        return bytes.Written.ToArray();
    }

    private static void CountRange(PartitionTree tree, SortedDictionary<ulong, ulong> rows, SeededRandom random)
    {
        var range = rows.SkipWhile(row => row.Key < tree.ScanPosition).Take(1 + random.Below(200)).ToList();
        ulong end = range.Count == 0 || range[^1].Key == rows.Keys.Last() ? 0 : range[^1].Key + 1;
        foreach ((ulong key, ulong hash) in range)
            tree.AddScannedRow(key, hash);
        tree.OnRangeScanned(end);
    }

    private sealed class LocalTrees(MerkleTree? own, bool isBuilt = true) : IOwnTrees
    {
        public bool TryGetTree(byte keyspace, out MerkleTree? tree)
        {
            tree = own;
            return isBuilt;
        }
    }
}
