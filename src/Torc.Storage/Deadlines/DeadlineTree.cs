// An ordered set of 16-byte keys: a B+ tree in native pages of 1 KB.
//
//   leaf     count | 63 keys
//   branch   count | 42 keys | 42 children      key i is a lower bound of child i, and key 0 is not used
//
// No page is empty. A page that is at most half full merges with a neighbor if both fit into three quarters of a page.
// The last page of the memory then moves into the page that became free (DeadlinePages).
//
// A heap or a timing wheel would be faster to fill, but neither can remove an arbitrary key without an index. Renewed
// and deleted keys would leave their entries behind until their old deadline, which may be days away.

using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Storage.Deadlines;

/// <summary>A key of a <see cref="DeadlineTree"/>, ordered by <paramref name="High"/> first.</summary>
internal readonly record struct TreeKey(ulong High, ulong Low)
{
    public bool IsBelow(in TreeKey other) => High < other.High || (High == other.High && Low < other.Low);
}

internal sealed unsafe class DeadlineTree : IDisposable
{
    private const int HeaderBytes = 16, KeyBytes = 16;
    private const int LeafKeysMax = (DeadlinePages.PageBytes - HeaderBytes) / KeyBytes;
    private const int ChildrenMax = (DeadlinePages.PageBytes - HeaderBytes) / (KeyBytes + sizeof(long));

    private readonly DeadlinePages _pages = new();
    private readonly List<nint> _freed = new(capacity: 16); // the pages that the current removal has unlinked
    private Page* _root;

    public long Bytes => (long)_pages.Count * DeadlinePages.PageBytes;

    /// <summary>Returns false if the key is already present.</summary>
    public bool Add(TreeKey key)
    {
        if (_root == null)
            _root = NewPage(isLeaf: true);
        bool isAdded = Add(_root, key, isLast: true, out Page* right);
        if (right == null)
            return isAdded;
        Page* left = _root;
        _root = NewPage(isLeaf: false);
        InsertAt(_root, 0, default, left);
        InsertAt(_root, 1, KeysOf(right)[0], right);
        return true;
    }

    /// <summary>Returns false if the key is absent.</summary>
    public bool Remove(TreeKey key)
    {
        if (_root == null || !Remove(_root, key))
            return false;
        while (_root != null && _root->Count <= (_root->IsLeaf ? 0 : 1))
        {
            _freed.Add((nint)_root);
            _root = _root->Count == 0 ? null : ChildrenOf(_root)[0];
        }
        if (_freed.Count > 0)
            ReleaseFreedPages();
        return true;
    }

    /// <summary>Finds the first key that is not below <paramref name="from"/>.</summary>
    public bool TrySeek(TreeKey from, out TreeKey found)
    {
        found = default;
        if (_root == null)
            return false;
        Page* page = _root, next = null;
        while (!page->IsLeaf)
        {
            int child = ChildFor(page, from);
            if (child + 1 < page->Count)
                next = ChildrenOf(page)[child + 1];
            page = ChildrenOf(page)[child];
        }
        int index = IndexFor(page, from);
        if (index == page->Count && next == null)
            return false;
        found = index < page->Count ? KeysOf(page)[index] : FirstKeyUnder(next);
        return true;
    }

    public void Dispose()
    {
        _root = null;
        _pages.Dispose();
    }

    private static TreeKey* KeysOf(Page* page) => (TreeKey*)((byte*)page + HeaderBytes);

    private static Page** ChildrenOf(Page* branch) => (Page**)(KeysOf(branch) + ChildrenMax);

    private static int CapacityOf(Page* page) => page->IsLeaf ? LeafKeysMax : ChildrenMax;

    private static TreeKey FirstKeyUnder(Page* page)
    {
        while (!page->IsLeaf)
            page = ChildrenOf(page)[0];
        return KeysOf(page)[0];
    }

    /// <summary>The index of the leaf's first key that is not below <paramref name="key"/>, or its count.</summary>
    private static int IndexFor(Page* leaf, TreeKey key)
    {
        // A linear search reads the cache lines in order, so their misses overlap. It takes one key of each line first.
        const int keysPerLine = 4;
        TreeKey* keys = KeysOf(leaf);
        int index = 0, count = leaf->Count;
        while (index + keysPerLine <= count && keys[index + keysPerLine - 1].IsBelow(key))
            index += keysPerLine;
        while (index < count && keys[index].IsBelow(key))
            index++;
        return index;
    }

    private static int ChildFor(Page* branch, TreeKey key)
    {
        TreeKey* keys = KeysOf(branch);
        int low = 0, high = branch->Count - 1;
        while (low < high)
        {
            int middle = (low + high + 1) / 2;
            if (key.IsBelow(keys[middle]))
                high = middle - 1;
            else
                low = middle;
        }
        return low;
    }

    /// <summary>Copies keys, and their children if the pages are branches. The ranges may overlap.</summary>
    private static void Copy(Page* from, int fromIndex, Page* to, int toIndex, int count)
    {
        new Span<TreeKey>(KeysOf(from) + fromIndex, count).CopyTo(new Span<TreeKey>(KeysOf(to) + toIndex, count));
        if (!from->IsLeaf)
            new Span<nint>(ChildrenOf(from) + fromIndex, count).CopyTo(new Span<nint>(ChildrenOf(to) + toIndex, count));
    }

    private static void InsertAt(Page* page, int index, TreeKey key, Page* child)
    {
        Copy(page, index, page, index + 1, page->Count - index);
        KeysOf(page)[index] = key;
        if (!page->IsLeaf)
            ChildrenOf(page)[index] = child;
        page->Count++;
    }

    private static void RemoveAt(Page* page, int index)
    {
        page->Count--;
        Copy(page, index + 1, page, index, page->Count - index);
    }

    private Page* NewPage(bool isLeaf)
    {
        var page = (Page*)_pages.Push();
        *page = new Page { IsLeaf = isLeaf };
        return page;
    }

    /// <summary>Adds a key under a page. If the page splits, <paramref name="right"/> is its new neighbor.</summary>
    private bool Add(Page* page, TreeKey key, bool isLast, out Page* right)
    {
        right = null;
        Page* child = null;
        int index = page->IsLeaf ? IndexFor(page, key) : ChildFor(page, key);
        if (page->IsLeaf && index < page->Count && KeysOf(page)[index] == key)
            return false;
        if (!page->IsLeaf)
        {
            bool isAdded = Add(ChildrenOf(page)[index], key, isLast && index == page->Count - 1, out child);
            if (child == null)
                return isAdded;
            key = KeysOf(child)[0];
            index++;
        }
        if (page->Count == CapacityOf(page))
        {
            // Keys with equal TTLs arrive almost in order, so the left part of the last page gets few more.
            int kept = isLast ? page->Count * 7 / 8 : page->Count / 2;
            right = NewPage(page->IsLeaf);
            right->Count = page->Count - kept;
            page->Count = kept;
            Copy(page, kept, right, 0, right->Count);
            if (index > kept)
            {
                index -= kept;
                page = right;
            }
        }
        InsertAt(page, index, key, child);
        return true;
    }

    private bool Remove(Page* page, TreeKey key)
    {
        if (page->IsLeaf)
        {
            int at = IndexFor(page, key);
            if (at == page->Count || KeysOf(page)[at] != key)
                return false;
            RemoveAt(page, at);
            return true;
        }
        int index = ChildFor(page, key);
        Page* child = ChildrenOf(page)[index];
        if (!Remove(child, key))
            return false;
        if (child->Count == 0)
            Unlink(page, index);
        else if (child->Count <= CapacityOf(child) / 2 && !TryMergeWithNext(page, index - 1))
            TryMergeWithNext(page, index);
        return true;
    }

    private bool TryMergeWithNext(Page* parent, int index)
    {
        if (index < 0 || index + 1 >= parent->Count)
            return false;
        Page* left = ChildrenOf(parent)[index], right = ChildrenOf(parent)[index + 1];
        if (left->Count + right->Count > CapacityOf(left) * 3 / 4)
            return false;
        if (!right->IsLeaf)
            KeysOf(right)[0] = KeysOf(parent)[index + 1];
        Copy(right, 0, left, left->Count, right->Count);
        left->Count += right->Count;
        Unlink(parent, index + 1);
        return true;
    }

    private void Unlink(Page* parent, int index)
    {
        _freed.Add((nint)ChildrenOf(parent)[index]);
        RemoveAt(parent, index);
    }

    private void ReleaseFreedPages()
    {
        while (_freed.Count > 0)
        {
            if (!_freed.Remove((nint)_pages.Last))
            {
                Move((Page*)_pages.Last, (Page*)_freed[^1]);
                _freed.RemoveAt(_freed.Count - 1);
            }
            _pages.Pop();
        }
    }

    private void Move(Page* from, Page* to)
    {
        Buffer.MemoryCopy(from, to, DeadlinePages.PageBytes, DeadlinePages.PageBytes);
        if (_root == from)
        {
            _root = to;
            return;
        }
        TreeKey key = FirstKeyUnder(from);
        Page** link = ChildrenOf(_root) + ChildFor(_root, key);
        while (*link != from)
        {
            Check.That(!(*link)->IsLeaf);
            link = ChildrenOf(*link) + ChildFor(*link, key);
        }
        *link = to;
    }

    [StructLayout(LayoutKind.Sequential, Size = HeaderBytes)]
    private struct Page
    {
        public int Count;
        public bool IsLeaf;
    }
}
