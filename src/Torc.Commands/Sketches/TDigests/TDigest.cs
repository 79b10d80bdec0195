using System.Runtime.InteropServices;

namespace Torc.Commands.Sketches.TDigests;

/// <summary>
/// A merging t-digest (Dunning and Ertl 2019) in memory. It has RedisBloom's scale function and order of arithmetic, so
/// that the same observations give the same centroids.
/// </summary>
internal sealed class TDigest(TDigestHead head, List<Centroid> centroids)
{
    public TDigestHead Head => head;

    public List<Centroid> Centroids => centroids;

    public static TDigest Read(scoped in BlockRow row)
    {
        var digest = new TDigest(TDigestHead.Read(row.Element(0)), []);
        CollectionsMarshal.SetCount(digest.Centroids, digest.Head.Bytes / Centroid.Bytes);
        row.CopyTo(0, MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(digest.Centroids)));
        return digest;
    }

    /// <summary>Reads a digest, and compresses the copy, which leaves the stored value as it is.</summary>
    public static TDigest ReadCompressed(scoped in BlockRow row)
    {
        TDigest digest = Read(row);
        digest.Compress();
        return digest;
    }

    public void Pack(ByteWriter to)
    {
        head.Pack(to);
        BlockRow.PackBlocks(to, MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(centroids)));
    }

    /// <summary>Returns false if the digest overflows.</summary>
    public bool TryAdd(Centroid added)
    {
        if (head.Room <= 0)
            Compress();
        if (!head.TryCount(added))
            return false;
        centroids.Add(added);
        return true;
    }

    /// <summary>
    /// Sorts all centroids, and joins neighbors while their weight stays below a bound. The bound is proportional to
    /// q(1 - q) at quantile q, which keeps the tails precise.
    /// </summary>
    public void Compress()
    {
        if (head.Unmerged == 0)
            return;
        Centroid[] sorted = Sort();
        double total = head.Weight, before = 0, scale = head.Compression / (2 * Math.PI * total * Math.Log(total));
        Centroid current = sorted[0];
        centroids.Clear();
        foreach (Centroid next in sorted.AsSpan(1))
        {
            double weight = (double)current.Weight + next.Weight, start = before / total;
            double end = (before + weight) / total;
            if (weight * scale <= Math.Min(start * (1 - start), end * (1 - end)))
            {
                current = Join(current, next);
                continue;
            }
            centroids.Add(current);
            before += current.Weight;
            current = next;
        }
        centroids.Add(current);
        head.Merged = centroids.Count;
        head.MergedWeight = head.Weight;
        head.Unmerged = 0;
        head.UnmergedWeight = 0;
        head.Compressions++;
    }

    private static Centroid Join(Centroid left, Centroid right)
    {
        long weight = left.Weight + right.Weight;
        double mean = left.Mean + ((right.Mean - left.Mean) * right.Weight / weight);
        if (double.IsFinite(mean))
            return new Centroid(mean, weight);
        double share = (double)right.Weight / Math.Max(weight, 1); // the difference of huge means has overflowed
        return new Centroid((left.Mean * (1 - share)) + (right.Mean * share), weight);
    }

    private Centroid[] Sort()
    {
        Span<Centroid> all = CollectionsMarshal.AsSpan(centroids);
        Span<Centroid> merged = all[..(int)head.Merged], unmerged = all[(int)head.Merged..];
        unmerged.Sort(static (left, right) => left.Mean.CompareTo(right.Mean));
        var sorted = new Centroid[all.Length];
        for (int at = 0, left = 0, right = 0; at < sorted.Length; at++)
        {
            bool isLeft =
                right == unmerged.Length || (left < merged.Length && merged[left].Mean <= unmerged[right].Mean);
            sorted[at] = isLeft ? merged[left++] : unmerged[right++];
        }
        return sorted;
    }
}
