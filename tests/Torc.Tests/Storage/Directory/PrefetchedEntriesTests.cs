using Torc.Base;
using Torc.Storage.Directory;

namespace Torc.Tests.Storage.Directory;

/// <summary>Tests the cache of key directory entries that prefetching has located.</summary>
public sealed unsafe class PrefetchedEntriesTests
{
    [Fact]
    public void After_random_updates_a_lookup_returns_the_right_entry_or_misses()
    {
        const ulong seed = 77;
        var random = new SeededRandom(seed);
        using var arena = new BucketArena(1 << 30);
        var models = new[] { new DirectoryModel(), new DirectoryModel() };
        KeyDirectory[] directories = [new KeyDirectory(arena, models[0]), new KeyDirectory(arena, models[1])];
        var addresses = new[] { new Dictionary<ulong, long>(), new Dictionary<ulong, long>() };
        var hashes = new List<ulong>();
        for (int key = 0; key < 600; key++)
            hashes.Add(random.Next());
        int hits = 0;
        for (int step = 0; step < 60_000; step++)
        {
            int which = (int)random.Between(0, 2);
            ulong hash = hashes[(int)random.Between(0, hashes.Count)];
            string context = $"seed {seed}, step {step}";
            bool exists = addresses[which].TryGetValue(hash, out long address);
            switch (random.Between(0, 8))
            {
                case 0 when !exists:
                    address = models[which].NewAddress(random);
                    models[which].Add(hash, address);
                    directories[which].Insert(hash, address);
                    addresses[which].Add(hash, address);
                    break;
                case 1 when exists && random.Between(0, 4) == 0:
                    directories[which].Remove(hash, address).ShouldBeTrue(context);
                    models[which].Remove(address);
                    addresses[which].Remove(hash);
                    break;
                case 2 when exists:
                    long moved = models[which].NewAddress(random);
                    directories[which].Replace(hash, address, moved).ShouldBeTrue(context);
                    models[which].Remove(address);
                    models[which].Add(hash, moved);
                    addresses[which][hash] = moved;
                    break;
                default:
                    Prefetch(directories[which], arena, hash);
                    break;
            }
            ulong* entry = arena.Prefetched.Find(directories[which], hash);
            if (entry == null)
                continue;
            hits++;
            addresses[which].TryGetValue(hash, out long expected).ShouldBeTrue(context);
            Bucket.AddressOf(*entry).ShouldBe(expected, context);
        }
        hits.ShouldBeGreaterThan(10_000);
        foreach (KeyDirectory directory in directories)
            directory.Dispose();
    }

    private static void Prefetch(KeyDirectory directory, BucketArena arena, ulong hash)
    {
        DirectoryPrefetch prefetch = default;
        directory.BeginPrefetch(hash, ref prefetch);
        while (prefetch.IsActive)
        {
            if (prefetch.Advance(arena, out ulong* entry))
                arena.Prefetched.Add(directory.Id, hash, entry);
        }
    }
}
