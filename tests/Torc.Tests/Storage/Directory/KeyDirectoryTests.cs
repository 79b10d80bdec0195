using Torc.Base;
using Torc.Storage.Directory;

namespace Torc.Tests.Storage.Directory;

public sealed class KeyDirectoryTests
{
    public static TheoryData<string, int> Shapes => new()
    {
        { "uniform", 40_000 },
        { "high bits equal", 20_000 },
        { "tags equal", 20_000 },
        { "low bits only", 20_000 },
        { "few hashes", 4_000 },
        { "one hash", 1_500 },
        { "two close hashes", 1_500 },
        { "clusters", 20_000 },
    };

    [Theory]
    [MemberData(nameof(Shapes))]
    public void Behaves_like_a_dictionary(string shape, int steps)
    {
        for (ulong seed = 1; seed <= 3; seed++)
            RunRandomly(shape, steps, seed, coldChance: 0);
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    public void Behaves_like_a_dictionary_while_records_are_only_on_disk(string shape, int steps)
    {
        RunRandomly(shape, steps, seed: 4, coldChance: 1);
        RunRandomly(shape, steps, seed: 5, coldChance: 0.01);
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    public void A_bulk_loaded_directory_behaves_like_one_built_by_inserts(string shape, int steps)
    {
        RunRandomly(shape, steps / 4, seed: 6, coldChance: 0, filled: 1);
        RunRandomly(shape, steps / 4, seed: 7, coldChance: 0, filled: steps);
        RunRandomly(shape, steps / 4, seed: 8, coldChance: 1, filled: steps);
    }

    [Fact]
    public void Bulk_loading_uses_about_as_much_memory_as_inserting()
    {
        const ulong seed = 13;
        var random = new SeededRandom(seed);
        var model = new DirectoryModel();
        using var arena = new BucketArena(1 << 30);
        using var grown = new KeyDirectory(arena, model);
        using var filled = new KeyDirectory(arena, model);
        for (int key = 0; key < 100_000; key++)
            InsertNew(grown, model, random, random.Next());
        Fill(filled, model);
        model.ShouldEqual(filled, $"seed {seed}");
        filled.MemoryBytes.ShouldBeInRange(grown.MemoryBytes * 95 / 100, grown.MemoryBytes * 105 / 100);
        CandidatesPerLookup(filled, model).ShouldBeLessThan(1.01);
        Should.Throw<InvariantException>(() => Fill(filled, model));
    }

    [Fact]
    public void An_empty_directory_has_no_entries_and_uses_no_memory()
    {
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, new DirectoryModel());
        directory.Count.ShouldBe(0);
        directory.MemoryBytes.ShouldBe(0);
        directory.Contains(5, 5).ShouldBeFalse();
        directory.Remove(5, 5).ShouldBeFalse();
        directory.Replace(5, 5, 6).ShouldBeFalse();
        directory.Candidates(5).MoveNext().ShouldBeFalse();
        directory.Prefetch(5);
        var sink = new SetSink([]);
        directory.Scan(0, 10, ref sink).ShouldBe(0UL);
        sink.Visits.ShouldBe(0);
    }

    [Fact]
    public void Seven_keys_take_one_cache_line()
    {
        var random = new SeededRandom(3);
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, new DirectoryModel());
        for (int key = 0; key < 7; key++)
            directory.Insert(random.Next(), key);
        directory.MemoryBytes.ShouldBe(64);
    }

    [Fact]
    public void The_smallest_and_greatest_hash_and_address_are_kept()
    {
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, new DirectoryModel());
        directory.Insert(0, 0);
        directory.Insert(ulong.MaxValue, KeyDirectory.AddressesMax - 1);
        directory.Contains(0, 0).ShouldBeTrue();
        directory.Contains(ulong.MaxValue, KeyDirectory.AddressesMax - 1).ShouldBeTrue();
        directory.Contains(0, KeyDirectory.AddressesMax - 1).ShouldBeFalse();
        DirectoryModel.IsCandidate(directory, 0, 0).ShouldBeTrue();
        Should.Throw<InvariantException>(() => directory.Insert(1, KeyDirectory.AddressesMax));
        Should.Throw<InvariantException>(() => directory.Insert(1, -1));
    }

    [Fact]
    public void Bucket_splits_are_deferred_until_the_records_are_in_memory()
    {
        // An entry stores only a part of its hash, the tag. These hashes share more bits than a tag holds, so a split
        // needs the full hashes from the records.
        const ulong seed = 8;
        var random = new SeededRandom(seed);
        var model = new DirectoryModel { IsCold = _ => true };
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, model);
        for (int key = 0; key < 2_000; key++)
            InsertNew(directory, model, random, random.Next() >> 30);
        model.ShouldEqual(directory, $"seed {seed}, cold");
        CandidatesPerLookup(directory, model).ShouldBeGreaterThan(1_000);

        model.IsCold = _ => false;
        for (int key = 0; key < 200; key++)
            InsertNew(directory, model, random, random.Next() >> 30);
        model.ShouldEqual(directory, $"seed {seed}, warm");
        CandidatesPerLookup(directory, model).ShouldBeLessThan(10);
    }

    [Fact]
    public void Lookups_have_few_false_candidates_after_many_splits()
    {
        const ulong seed = 9;
        var random = new SeededRandom(seed);
        var model = new DirectoryModel();
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, model);
        for (int key = 0; key < 300_000; key++)
            InsertNew(directory, model, random, random.Next());
        model.HashLookups.ShouldBeGreaterThan(0);
        CandidatesPerLookup(directory, model).ShouldBeLessThan(1.01);
    }

    [Fact]
    public void The_memory_of_a_cleared_directory_is_reused_by_other_directories()
    {
        const ulong seed = 10;
        var random = new SeededRandom(seed);
        using var arena = new BucketArena(1 << 30);
        var model = new DirectoryModel();
        using var first = new KeyDirectory(arena, model);
        using var second = new KeyDirectory(arena, model);
        for (int key = 0; key < 200_000; key++)
            first.Insert(random.Next(), key);
        first.Clear();
        first.Count.ShouldBe(0);
        first.MemoryBytes.ShouldBe(0);
        arena.UsedBytes.ShouldBe(0);
        long mapped = arena.MappedBytes;
        for (int key = 0; key < 200_000; key++)
            second.Insert(random.Next(), key);
        arena.MappedBytes.ShouldBe(mapped);
        arena.UsedBytes.ShouldBe(second.MemoryBytes);
    }

    [Fact]
    public void Removing_keys_gives_memory_back()
    {
        const ulong seed = 12;
        var random = new SeededRandom(seed);
        var model = new DirectoryModel();
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, model);
        for (int key = 0; key < 50_000; key++)
            InsertNew(directory, model, random, random.Next());
        long full = directory.MemoryBytes;
        while (model.Count > 5_000)
        {
            long address = model.Addresses[random.Below(model.Count)];
            directory.Remove(model.HashOf(address), address).ShouldBeTrue();
            model.Remove(address);
        }
        directory.MemoryBytes.ShouldBeLessThan(full / 4);
        model.ShouldEqual(directory, $"seed {seed}");
        foreach (long address in model.Addresses.ToArray())
            directory.Remove(model.HashOf(address), address).ShouldBeTrue();
        directory.MemoryBytes.ShouldBe(0);
        arena.UsedBytes.ShouldBe(0);
    }

    internal static void InsertNew(KeyDirectory directory, DirectoryModel model, SeededRandom random, ulong hash)
    {
        long address = model.NewAddress(random);
        directory.Insert(hash, address);
        model.Add(hash, address);
    }

    private static double CandidatesPerLookup(KeyDirectory directory, DirectoryModel model)
    {
        long candidates = 0;
        foreach (long address in model.Addresses)
        {
            foreach (long _ in directory.Candidates(model.HashOf(address)))
                candidates++;
        }
        return (double)candidates / model.Count;
    }

    private static void Fill(KeyDirectory directory, DirectoryModel model) =>
        directory.BulkLoad(model.Addresses.Select(address => new DirectoryEntry(model.HashOf(address), address)).OrderBy(entry => entry.Hash).ToArray());

    private static void RunRandomly(string shape, int steps, ulong seed, double coldChance, int filled = 0)
    {
        string context = $"{shape}, seed {seed}, cold {coldChance}, filled {filled}";
        var random = new SeededRandom(seed);
        var model = new DirectoryModel();
        var coldRandom = random.Fork("cold");
        var cold = new Dictionary<long, bool>();
        model.IsCold = address => cold.TryGetValue(address, out bool known) ? known : cold[address] = coldRandom.Chance(coldChance);
        using var arena = new BucketArena(1 << 30);
        using var directory = new KeyDirectory(arena, model);
        for (int key = 0; key < filled; key++)
            model.Add(HashOf(shape, random), model.NewAddress(random));
        Fill(directory, model);
        double growth = 0.6;
        for (int step = 0; step < steps; step++)
        {
            if (step % (steps / 8) == 0)
                growth = random.Chance(0.6) ? 0.8 : 0.25;
            if (model.Count == 0 || random.Chance(growth))
                InsertNew(directory, model, random, HashOf(shape, random));
            else
                ChangeOne(directory, model, random, context);
            if (step % 3_000 == 0)
                model.ShouldEqual(directory, context);
        }
        model.ShouldEqual(directory, context);
        foreach (long address in model.Addresses)
            directory.Remove(model.HashOf(address), address).ShouldBeTrue(context);
        arena.UsedBytes.ShouldBe(0, context);
    }

    private static void ChangeOne(KeyDirectory directory, DirectoryModel model, SeededRandom random, string context)
    {
        long address = model.Addresses[random.Below(model.Count)];
        ulong hash = model.HashOf(address);
        long other = model.NewAddress(random);
        directory.Contains(hash, other).ShouldBeFalse(context);
        directory.Remove(hash, other).ShouldBeFalse(context);
        directory.Replace(hash, other, address).ShouldBeFalse(context);
        if (random.Chance(0.5))
        {
            directory.Remove(hash, address).ShouldBeTrue(context);
            directory.Contains(hash, address).ShouldBeFalse(context);
            DirectoryModel.IsCandidate(directory, hash, address).ShouldBeFalse(context);
            model.Remove(address);
        }
        else
        {
            directory.Replace(hash, address, other).ShouldBeTrue(context);
            directory.Contains(hash, address).ShouldBeFalse(context);
            model.Remove(address);
            model.Add(hash, other);
        }
        directory.Count.ShouldBe(model.Count, context);
    }

    private static ulong HashOf(string shape, SeededRandom random) => shape switch
    {
        "uniform" => random.Next(),
        "high bits equal" => 0xABCDEF01_23000000 | random.Next() >> 40,
        "tags equal" => 0xABCDEF00_00000000 | random.Next() >> 24,
        "low bits only" => random.Next() >> 52,
        "few hashes" => (random.Next() >> 59) * 0x9E3779B97F4A7C15,
        "one hash" => 0x123456789ABCDEF0,
        "two close hashes" => 0x123456789ABCDEF0 | random.Next() >> 63,
        "clusters" => (random.Next() & 3) << 62 | (random.Next() & 7) << 30 | random.Next() >> 50,
        _ => throw new ArgumentOutOfRangeException(nameof(shape)),
    };
}
